# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1405046848
steps:
  - at: 854ms
    duration: 841ms
    fault: partition
    target: n1
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
