# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2
steps:
  - at: 500ms
    duration: 535ms
    fault: pause
    target: leader
