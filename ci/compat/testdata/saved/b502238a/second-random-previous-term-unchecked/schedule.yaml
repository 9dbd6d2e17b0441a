# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 738173825
steps:
  - at: 113ms
    duration: 506ms
    fault: partition
    target: minority
    params:
      kind: halves
    until:
      state: acknowledged
    drawn: all
    lane: 6
