# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 149990583
steps:
  - at: 1.1s
    duration: 1.33s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
  - at: 2.75s
    duration: 1.02s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 4.2s
    duration: 990ms
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 5.56s
    duration: 1.3s
    fault: partition
    target: leader
    params:
      direction: in
      kind: one-way
    drawn: partition
    lane: 1
  - at: 7.38s
    duration: 1.57s
    fault: partition
    target: all
    params:
      kind: majorities-ring
    drawn: partition
    lane: 1
