# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 3910428756
steps:
  - at: 125ms
    duration: 1.5s
    fault: pause
    target: leader
