# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 4186055016
steps:
  - at: 125ms
    duration: 525ms
    fault: pause
    target: leader
