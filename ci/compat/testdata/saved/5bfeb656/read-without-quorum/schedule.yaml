# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 338474553
steps:
  - at: 5.31s
    duration: 1.35s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
