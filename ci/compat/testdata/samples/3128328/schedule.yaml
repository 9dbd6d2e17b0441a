steps:
  - {at: 500ms, duration: 1s, fault: transfer, target: n1}
  - {at: 3s, duration: 15s, fault: clock, target: n1, params: {kind: freeze, clock: both}}
  - {at: 4s, duration: 18s, fault: partition, target: n1, params: {kind: isolate}}
  - {at: 4s, duration: 14s, fault: partition, target: "n2,n3", params: {kind: clients}}
  - {at: 19.5s, duration: 500ms, fault: maintain, target: "n2,n3", params: {pause: 1m}}
  - {at: 29s, duration: 36s, fault: pause, target: n3}
