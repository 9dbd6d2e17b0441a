# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2
prepared: [clock]
steps:
  - at: 600ms
    duration: 510ms
    fault: clock
    target: leader
    params:
      clock: both
      kind: freeze
    drawn: clock
    lane: 1
  - at: 1.61s
    duration: 660ms
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 2.77s
    duration: 740ms
    fault: kill
    target: minority
    drawn: kill
    lane: 1
  - at: 3.1s
    duration: 960ms
    fault: clock
    target: leader
    params:
      by: 1h
      clock: realtime
      kind: jump
    drawn: clock
    lane: 2
  - at: 3.66s
    duration: 900ms
    fault: clock
    target: leader
    params:
      clock: both
      kind: freeze
    drawn: clock
    lane: 1
  - at: 4.22s
    duration: 900ms
    fault: kill
    target: minority
    drawn: kill
    lane: 2
  - at: 4.69s
    duration: 710ms
    fault: clock
    target: minority
    params:
      clock: monotonic
      kind: rate
      rate: "5"
    drawn: clock
    lane: 1
