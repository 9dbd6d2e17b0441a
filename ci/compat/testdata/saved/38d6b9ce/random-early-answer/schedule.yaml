# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 679650424
steps:
  - at: 1.1s
    duration: 1.29s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 2.72s
    duration: 1.72s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 4.74s
    duration: 1.78s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 7.07s
    duration: 1.48s
    fault: partition
    target: all
    params:
      kind: random-halves
    drawn: partition
    lane: 1
  - at: 8.73s
    duration: 1.17s
    fault: partition
    target: leader
    params:
      direction: out
      kind: one-way
    drawn: partition
    lane: 1
