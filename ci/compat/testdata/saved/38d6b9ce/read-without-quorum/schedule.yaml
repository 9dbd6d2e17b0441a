# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1893214275
steps:
  - at: 125ms
    duration: 559ms
    fault: pause
    target: leader
