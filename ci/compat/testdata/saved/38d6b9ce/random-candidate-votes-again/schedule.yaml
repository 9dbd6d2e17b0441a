# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1353247888
steps:
  - at: 740ms
    duration: 3.452s
    fault: power-failure
    target: all
    params:
      lost: pages
    drawn: power-failure
    lane: 2
  - at: 742ms
    duration: 124ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    drawn: power-failure
    lane: 5
  - at: 748ms
    duration: 1.06s
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: two-leaders
    drawn: power-failure
    lane: 4
  - at: 757ms
    duration: 304ms
    fault: power-failure
    target: all
    params:
      lost: all
    when:
      state: leaderless
    delay: 13ms
    drawn: power-failure
    lane: 6
  - at: 1.933s
    duration: 583ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: two-leaders
    delay: 1ms
    drawn: power-failure
    lane: 4
  - at: 2.235s
    duration: 738ms
    fault: power-failure
    target: all
    params:
      lost: all
    when:
      state: leaderless
    drawn: power-failure
    lane: 6
  - at: 2.4s
    duration: 269ms
    fault: power-failure
    target: minority
    params:
      lost: prefix
    drawn: power-failure
    lane: 1
  - at: 2.554s
    duration: 4ms
    fault: power-failure
    target: origin
    params:
      lost: pages
    when:
      state: two-leaders
    delay: 2ms
    drawn: power-failure
    lane: 4
  - at: 2.696s
    duration: 5ms
    fault: power-failure
    target: all
    params:
      lost: pages
    when:
      state: two-leaders
    delay: 122ms
    drawn: power-failure
    lane: 4
  - at: 2.796s
    duration: 917ms
    fault: power-failure
    target: all
    params:
      lost: pages
    when:
      state: two-leaders
    delay: 102ms
    drawn: power-failure
    lane: 4
  - at: 3.051s
    duration: 479ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    delay: 2ms
    drawn: power-failure
    lane: 6
  - at: 3.131s
    duration: 441ms
    fault: power-failure
    target: minority
    params:
      lost: prefix
    drawn: power-failure
    lane: 1
  - at: 7.177s
    duration: 208ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    drawn: power-failure
    lane: 5
  - at: 7.445s
    duration: 274ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    drawn: power-failure
    lane: 5
  - at: 7.454s
    duration: 3ms
    fault: power-failure
    target: minority
    params:
      lost: prefix
    drawn: power-failure
    lane: 1
  - at: 7.798s
    duration: 737ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    delay: 33ms
    drawn: power-failure
    lane: 6
  - at: 7.805s
    duration: 272ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    delay: 276ms
    drawn: power-failure
    lane: 5
  - at: 8.092s
    duration: 699ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    delay: 242ms
    drawn: power-failure
    lane: 5
  - at: 8.58s
    duration: 6ms
    fault: power-failure
    target: origin
    params:
      lost: prefix
    when:
      state: leaderless
    drawn: power-failure
    lane: 6
  - at: 8.626s
    duration: 10ms
    fault: power-failure
    target: all
    params:
      lost: all
    when:
      state: leaderless
    drawn: power-failure
    lane: 6
  - at: 8.693s
    duration: 1ms
    fault: power-failure
    target: all
    params:
      lost: all
    when:
      state: leaderless
    drawn: power-failure
    lane: 6
  - at: 8.767s
    duration: 27ms
    fault: power-failure
    target: all
    params:
      lost: pages
    drawn: power-failure
    lane: 1
