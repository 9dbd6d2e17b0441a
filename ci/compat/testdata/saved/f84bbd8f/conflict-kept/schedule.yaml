# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 5
steps:
  - at: 125ms
    duration: 597ms
    fault: pause
    target: leader
