# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 319905417
steps:
  - at: 107ms
    duration: 554ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
