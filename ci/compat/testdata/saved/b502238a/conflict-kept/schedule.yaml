# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2
steps:
  - at: 125ms
    duration: 525ms
    fault: pause
    target: leader
