# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2543125761
steps:
  - at: 125ms
    duration: 497ms
    fault: pause
    target: leader
