# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1919572006
steps:
  - at: 5.26s
    duration: 1.69s
    fault: partition
    target: all
    params:
      kind: halves
    drawn: partition
    lane: 1
