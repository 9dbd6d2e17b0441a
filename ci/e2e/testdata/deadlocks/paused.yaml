steps:
  - {at: 1s, duration: 300ms, fault: pause, target: n1}
