# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 738173822
steps:
  - at: 821ms
    duration: 1.322s
    fault: power-failure
    target: all
    params:
      lost: pages
    drawn: power-failure
    lane: 1
  - at: 842ms
    duration: 1ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: leaderless
    until:
      state: elected
    delay: 8ms
    drawn: power-failure
    lane: 5
  - at: 1.24s
    duration: 618ms
    fault: power-failure
    target: minority
    params:
      lost: all
    when:
      state: elected
    until:
      state: leaderless
    drawn: power-failure
    lane: 4
  - at: 2.204s
    duration: 1.274s
    fault: power-failure
    target: minority
    params:
      lost: pages
    drawn: power-failure
    lane: 1
  - at: 2.558s
    duration: 1.266s
    fault: power-failure
    target: leader
    params:
      lost: prefix
    when:
      state: leaderless
    until:
      state: elected
    delay: 64ms
    drawn: power-failure
    lane: 5
  - at: 2.725s
    duration: 2ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: elected
    until:
      state: leaderless
    drawn: power-failure
    lane: 4
  - at: 2.743s
    duration: 92ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: elected
    until:
      state: leaderless
    drawn: power-failure
    lane: 4
  - at: 3.572s
    duration: 55ms
    fault: power-failure
    target: minority
    params:
      lost: all
    when:
      state: elected
    until:
      state: leaderless
    delay: 262ms
    drawn: power-failure
    lane: 4
  - at: 3.631s
    duration: 306ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: elected
    until:
      state: leaderless
    delay: 1ms
    drawn: power-failure
    lane: 4
  - at: 3.907s
    duration: 2ms
    fault: power-failure
    target: minority
    params:
      lost: pages
    drawn: power-failure
    lane: 1
  - at: 4.178s
    duration: 418ms
    fault: power-failure
    target: all
    params:
      lost: all
    drawn: power-failure
    lane: 1
  - at: 4.467s
    duration: 533ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: elected
    until:
      state: leaderless
    drawn: power-failure
    lane: 4
  - at: 5.15s
    duration: 1.546s
    fault: power-failure
    target: all
    params:
      lost: all
    drawn: power-failure
    lane: 1
  - at: 5.836s
    duration: 3.048s
    fault: power-failure
    target: leader
    params:
      lost: prefix
    when:
      state: leaderless
    until:
      state: elected
    delay: 2ms
    drawn: power-failure
    lane: 5
  - at: 6.131s
    duration: 93ms
    fault: power-failure
    target: minority
    params:
      lost: all
    when:
      state: elected
    until:
      state: leaderless
    drawn: power-failure
    lane: 4
  - at: 6.78s
    duration: 251ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: elected
    until:
      state: leaderless
    drawn: power-failure
    lane: 4
  - at: 7.017s
    duration: 1.776s
    fault: power-failure
    target: all
    params:
      lost: pages
    drawn: power-failure
    lane: 1
  - at: 8.427s
    duration: 304ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: elected
    until:
      state: leaderless
    delay: 14ms
    drawn: power-failure
    lane: 4
