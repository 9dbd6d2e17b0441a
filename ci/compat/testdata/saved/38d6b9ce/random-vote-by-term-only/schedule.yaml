# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 216561573
steps:
  - at: 1.1s
    duration: 1.78s
    fault: partition
    target: leader
    params:
      kind: isolate-leader
    drawn: partition
    lane: 1
  - at: 3.22s
    duration: 1.03s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
  - at: 4.65s
    duration: 1.56s
    fault: kill
    target: minority
    drawn: kill
    lane: 1
  - at: 6.62s
    duration: 1.83s
    fault: partition
    target: all
    params:
      kind: majorities-ring
    drawn: partition
    lane: 1
