# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 6
steps:
  - at: 250ms
    duration: 1.096s
    fault: pause
    target: leader
