# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 996774954
steps:
  - at: 1.41s
    duration: 1.92s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 3.94s
    duration: 1.2s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
  - at: 5.44s
    duration: 1.16s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 7.22s
    duration: 1.52s
    fault: partition
    target: all
    params:
      kind: random-halves
    drawn: partition
    lane: 1
  - at: 9.31s
    duration: 1.34s
    fault: partition
    target: leader
    params:
      direction: out
      kind: one-way
    drawn: partition
    lane: 1
  - at: 10.86s
    duration: 1.24s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
