# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 7
steps:
  - at: 125ms
    duration: 750ms
    fault: pause
    target: leader
