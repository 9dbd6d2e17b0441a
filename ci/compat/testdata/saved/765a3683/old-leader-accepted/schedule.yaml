# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1685965373
steps:
  - at: 2.19s
    duration: 1.24s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
