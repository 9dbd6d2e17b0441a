# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 891104410
steps:
  - at: 5.98s
    duration: 1.34s
    fault: partition
    target: one
    params:
      kind: bridge
    drawn: partition
    lane: 1
  - at: 7.62s
    duration: 970ms
    fault: partition
    target: leader
    params:
      direction: out
      kind: one-way
    drawn: partition
    lane: 1
