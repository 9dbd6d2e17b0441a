# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 3
steps:
  - at: 500ms
    duration: 2.12s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
  - at: 500ms
    duration: 1.51s
    fault: crash-loop
    target: one
    drawn: kill
    lane: 2
  - at: 2.45s
    duration: 2.05s
    fault: kill
    target: leader
    drawn: kill
    lane: 2
  - at: 2.99s
    duration: 1.51s
    fault: crash-loop
    target: one
    drawn: kill
    lane: 1
