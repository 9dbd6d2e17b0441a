# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1551323740
steps:
  - at: 1.26s
    duration: 1.42s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 3.05s
    duration: 1.23s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 4.47s
    duration: 1.31s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 6.12s
    duration: 1.23s
    fault: partition
    target: all
    params:
      kind: random-halves
    drawn: partition
    lane: 1
  - at: 7.73s
    duration: 1.28s
    fault: partition
    target: leader
    params:
      direction: out
      kind: one-way
    drawn: partition
    lane: 1
  - at: 9.27s
    duration: 1.89s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
