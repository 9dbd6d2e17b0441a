# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 33
steps:
  - at: 125ms
    duration: 742ms
    fault: pause
    target: leader
