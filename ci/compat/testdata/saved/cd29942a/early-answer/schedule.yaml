# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 468647539
steps:
  - at: 500ms
    duration: 432ms
    fault: pause
    target: leader
