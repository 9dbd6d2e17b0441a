# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1586576959
steps:
  - at: 114ms
    duration: 930ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
