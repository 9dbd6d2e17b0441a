# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 138644749
steps:
  - at: 1.06s
    duration: 1.3s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 2.7s
    duration: 900ms
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 4.07s
    duration: 1.25s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 5.75s
    duration: 1.28s
    fault: crash-loop
    target: one
    drawn: kill
    lane: 1
  - at: 7.29s
    duration: 1.02s
    fault: partition
    target: leader
    params:
      direction: in
      kind: one-way
    drawn: partition
    lane: 1
  - at: 8.69s
    duration: 830ms
    fault: kill
    target: minority
    drawn: kill
    lane: 1
