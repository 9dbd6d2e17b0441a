# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 736962821
steps:
  - at: 121ms
    duration: 489ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
