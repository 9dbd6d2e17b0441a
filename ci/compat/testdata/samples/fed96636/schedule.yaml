# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1
steps:
  - at: 800ms
    duration: 1.61s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 800ms
    duration: 2.98s
    fault: kill
    target: minority
    drawn: kill
    lane: 2
  - at: 3.29s
    duration: 1.73s
    fault: crash-loop
    target: one
    drawn: kill
    lane: 1
  - at: 4.29s
    duration: 2.15s
    fault: kill
    target: leader
    drawn: kill
    lane: 2
