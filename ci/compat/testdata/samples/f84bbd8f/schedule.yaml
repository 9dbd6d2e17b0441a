# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1
steps:
  - at: 800ms
    duration: 1.78s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
  - at: 800ms
    duration: 1.21s
    fault: power-failure
    target: all
    params:
      lost: all
    drawn: power-failure
    lane: 2
  - at: 2.46s
    duration: 1.89s
    fault: kill
    target: leader
    drawn: kill
    lane: 2
  - at: 3.21s
    duration: 1.5s
    fault: power-failure
    target: all
    params:
      lost: all
    drawn: power-failure
    lane: 1
  - at: 4.71s
    duration: 1.34s
    fault: partition
    target: all
    params:
      kind: majorities-ring
    drawn: partition
    lane: 2
  - at: 5.26s
    duration: 1.46s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
