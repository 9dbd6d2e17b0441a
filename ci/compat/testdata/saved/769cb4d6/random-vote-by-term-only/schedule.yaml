# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1331911055
steps:
  - at: 1.505s
    duration: 1.13s
    fault: partition
    target: all
    params:
      kind: majorities-ring
    drawn: partition
    lane: 1
