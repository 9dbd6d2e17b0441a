# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1337640144
steps:
  - at: 1.1s
    duration: 1.06s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 2.69s
    duration: 940ms
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 4.15s
    duration: 1.4s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 5.77s
    duration: 970ms
    fault: partition
    target: leader
    params:
      direction: out
      kind: one-way
    drawn: partition
    lane: 1
  - at: 7.15s
    duration: 1.19s
    fault: partition
    target: all
    params:
      kind: halves
    drawn: partition
    lane: 1
  - at: 8.59s
    duration: 1.07s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
