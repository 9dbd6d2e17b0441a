# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1197944782
steps:
  - at: 2.31s
    duration: 1.03s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
