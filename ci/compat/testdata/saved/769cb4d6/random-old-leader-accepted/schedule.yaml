# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 48969626
steps:
  - at: 729ms
    duration: 283ms
    fault: clock
    target: n2
    params:
      clock: both
      kind: rate
      rate: "0.2"
    drawn: all
    lane: 1
  - at: 918ms
    duration: 610ms
    fault: kill-at
    target: n2
    params:
      lost: none
    drawn: all
    lane: 2
  - at: 1.669s
    duration: 958ms
    fault: kill
    target: n1
    after-recovery: true
    drawn: all
    lane: 1
  - at: 2.317s
    duration: 947ms
    fault: kill-at
    target: n1
    drawn: all
    lane: 2
  - at: 3.518s
    duration: 845ms
    fault: packet
    target: n1
    params:
      kind: rate
      rate: 32KiB
    after-recovery: true
    drawn: all
    lane: 1
  - at: 3.797s
    duration: 2.065s
    fault: partition
    target: leader
    params:
      clients: cut
      kind: isolate-leader
    drawn: all
    lane: 2
  - at: 5.672s
    duration: 59.144s
    fault: kill
    target: minority
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 6.169s
    duration: 458ms
    fault: kill
    target: all
    after-recovery: true
    drawn: all
    lane: 1
  - at: 6.51s
    duration: 59.144s
    fault: kill
    target: minority
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 6.97s
    duration: 408ms
    fault: cpu
    target: n2
    params:
      tighten: "yes"
    after-recovery: true
    drawn: all
    lane: 1
