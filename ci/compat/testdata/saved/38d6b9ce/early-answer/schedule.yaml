# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1403599956
steps:
  - at: 700ms
    duration: 880ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
