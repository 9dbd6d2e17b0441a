# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 319905417
steps:
  - at: 1.06s
    duration: 980ms
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 2.32s
    duration: 890ms
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 3.45s
    duration: 1.5s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 5.26s
    duration: 800ms
    fault: partition
    target: all
    params:
      kind: halves
    drawn: partition
    lane: 1
  - at: 6.23s
    duration: 960ms
    fault: partition
    target: leader
    params:
      direction: out
      kind: one-way
    drawn: partition
    lane: 1
  - at: 7.63s
    duration: 1.37s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
