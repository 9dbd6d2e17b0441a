# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1069220245
steps:
  - at: 1.49s
    duration: 1.26s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
