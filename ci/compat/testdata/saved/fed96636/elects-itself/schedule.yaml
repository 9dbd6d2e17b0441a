# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1571595407
steps:
  - at: 100ms
    duration: 42.597s
    fault: kill
    target: leader
    drawn: all
    lane: 7
  - at: 295ms
    duration: 350ms
    fault: partition
    target: all
    params:
      clients: only
      kind: halves
    until:
      state: two-leaders
    drawn: all
    lane: 2
  - at: 297ms
    duration: 4ms
    fault: packet
    target: origin
    params:
      kind: loss
      share: "0.4"
    when:
      state: two-leaders
    delay: 2ms
    drawn: all
    lane: 5
  - at: 304ms
    duration: 341ms
    fault: kill-at
    target: minority
    params:
      lost: prefix
    drawn: all
    lane: 1
  - at: 342ms
    duration: 4ms
    fault: rolling-restart
    target: all
    params:
      signal: kill
    when:
      state: two-leaders
    delay: 256ms
    drawn: all
    lane: 6
  - at: 359ms
    duration: 1ms
    fault: cpu
    target: leader
    params:
      tighten: "yes"
    drawn: all
    lane: 3
  - at: 568ms
    duration: 12ms
    fault: pause
    target: minority
    when:
      state: two-leaders
    delay: 7ms
    drawn: all
    lane: 4
