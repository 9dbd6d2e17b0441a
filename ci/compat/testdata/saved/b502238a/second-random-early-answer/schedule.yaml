# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 738173821
steps:
  - at: 137ms
    duration: 355ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
