# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1586576969
steps:
  - at: 467.9ms
    duration: 1.887s
    fault: hold
    target: leader
    drawn: all
    lane: 1
  - at: 940.9ms
    duration: 1.668s
    fault: pause
    target: majority
    drawn: all
    lane: 2
  - at: 2.1289s
    duration: 1m5.708s
    fault: partition
    target: minority
    params:
      kind: halves
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 2.9209s
    duration: 358ms
    fault: clock
    target: all
    params:
      by: 10m
      clock: realtime
      kind: jump
    after-recovery: true
    drawn: all
    lane: 1
  - at: 3.1079s
    duration: 660ms
    fault: partition
    target: n2
    params:
      clients: keep
      kind: clients
    drawn: all
    lane: 2
  - at: 3.4989s
    duration: 1m5.708s
    fault: partition
    target: minority
    params:
      kind: halves
    until:
      state: acknowledged
    drawn: all
    lane: 6
