# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1966261362
steps:
  - at: 137ms
    duration: 1.37s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
