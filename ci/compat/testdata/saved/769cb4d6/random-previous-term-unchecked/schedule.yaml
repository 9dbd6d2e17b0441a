# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1461632582
steps:
  - at: 5s
    duration: 940ms
    fault: partition
    target: one
    params:
      kind: bridge
    drawn: partition
    lane: 1
  - at: 6.41s
    duration: 940ms
    fault: partition
    target: leader
    params:
      direction: in
      kind: one-way
    drawn: partition
    lane: 1
  - at: 7.59s
    duration: 1.18s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
