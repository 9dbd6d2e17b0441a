# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1947578655
steps:
  - at: 102ms
    duration: 213ms
    fault: partition
    target: all
    params:
      kind: majorities-ring
    drawn: partition
    lane: 1
