# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 4245772412
steps:
  - at: 125ms
    duration: 1.5s
    fault: pause
    target: leader
