# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 319905417
steps:
  - at: 164ms
    duration: 586ms
    fault: partition
    target: all
    params:
      kind: halves
    drawn: partition
    lane: 1
