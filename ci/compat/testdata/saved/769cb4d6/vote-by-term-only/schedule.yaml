# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 561919839
steps:
  - at: 1.06s
    duration: 1.37s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 2.86s
    duration: 1.55s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 4.88s
    duration: 1.06s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 6.19s
    duration: 1.02s
    fault: partition
    target: all
    params:
      kind: majorities-ring
    drawn: partition
    lane: 1
  - at: 7.61s
    duration: 1.14s
    fault: partition
    target: leader
    params:
      direction: out
      kind: one-way
    drawn: partition
    lane: 1
