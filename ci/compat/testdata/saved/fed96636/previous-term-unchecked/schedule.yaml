# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1571595404
steps:
  - at: 157ms
    duration: 840ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
