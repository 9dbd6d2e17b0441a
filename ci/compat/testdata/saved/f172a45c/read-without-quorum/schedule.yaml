# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2
steps:
  - at: 125ms
    duration: 1.043s
    fault: pause
    target: leader
