# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 3643439589
steps:
  - at: 125ms
    duration: 460ms
    fault: pause
    target: leader
