# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 408707925
steps:
  - at: 125ms
    duration: 1.319s
    fault: pause
    target: leader
