# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2
prepared: [none]
steps:
  - at: 500ms
    duration: 1.5s
    fault: pause
    target: leader
