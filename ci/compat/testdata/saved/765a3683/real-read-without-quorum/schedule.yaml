# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1
steps:
  - at: 500ms
    duration: 1.5s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
