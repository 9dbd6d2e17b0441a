# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1586576959
steps:
  - at: 630ms
    duration: 1s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 1.82s
    duration: 930ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 2.96s
    duration: 1.51s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
