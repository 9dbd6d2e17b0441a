# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 736962821
steps:
  - at: 1.05s
    duration: 1.14s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 2.44s
    duration: 1.09s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 3.89s
    duration: 1.15s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 5.36s
    duration: 960ms
    fault: partition
    target: leader
    params:
      direction: in
      kind: one-way
    drawn: partition
    lane: 1
  - at: 6.51s
    duration: 1.25s
    fault: crash-loop
    target: one
    drawn: kill
    lane: 1
  - at: 8.16s
    duration: 960ms
    fault: kill
    target: minority
    drawn: kill
    lane: 1
