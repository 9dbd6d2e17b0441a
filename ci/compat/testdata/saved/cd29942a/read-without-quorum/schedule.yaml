# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2680749727
steps:
  - at: 125ms
    duration: 838ms
    fault: pause
    target: leader
