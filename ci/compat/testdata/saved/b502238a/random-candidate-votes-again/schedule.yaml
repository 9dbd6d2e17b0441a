# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 319905420
steps:
  - at: 529ms
    duration: 1.307s
    fault: packet
    target: n1
    params:
      direction: out
      kind: corrupt
    drawn: all
    lane: 1
  - at: 698ms
    duration: 528ms
    fault: clock
    target: n1
    params:
      clock: monotonic
      kind: rate
      rate: "5"
    drawn: all
    lane: 2
  - at: 837ms
    duration: 52.328s
    fault: partition
    target: minority
    params:
      kind: halves
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 2.047s
    duration: 591ms
    fault: clock
    target: n1
    params:
      by: 1h
      clock: realtime
      kind: jump
    after-recovery: true
    drawn: all
    lane: 1
  - at: 2.128s
    duration: 52.328s
    fault: pause
    target: minority
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 2.463s
    duration: 1.587s
    fault: hold
    target: n1
    params:
      after: 0s
      clients: keep
      direction: out
    drawn: all
    lane: 2
  - at: 3.829s
    duration: 52.328s
    fault: kill
    target: minority
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 4.226s
    duration: 981ms
    fault: power-failure
    target: all
    params:
      lost: all
    when:
      state: acknowledged
    after-recovery: true
    drawn: all
    lane: 1
  - at: 5.42s
    duration: 52.328s
    fault: kill
    target: minority
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 5.463s
    duration: 581ms
    fault: clock
    target: n1
    params:
      clock: monotonic
      kind: rate
      rate: "5"
    after-recovery: true
    drawn: all
    lane: 1
  - at: 6.012s
    duration: 906ms
    fault: disk
    target: n1
    params:
      kind: error
      "on": write
    drawn: all
    lane: 2
  - at: 6.464s
    duration: 665ms
    fault: partition
    target: n1
    params:
      kind: halves
    drawn: all
    lane: 3
