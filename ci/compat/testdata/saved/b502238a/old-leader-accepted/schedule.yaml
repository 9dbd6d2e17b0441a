# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 736962821
steps:
  - at: 525ms
    duration: 1.14s
    fault: kill
    target: leader
    drawn: kill
    lane: 1
  - at: 1.915s
    duration: 1.09s
    fault: pause
    target: leader
    drawn: pause
    lane: 1
