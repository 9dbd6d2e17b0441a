# Each node in turn loses its replica while it is paused, so it answers old messages of the leader afterwards.
steps:
  - {at: 1s, duration: 3s, fault: pause, target: n1}
  - {at: 1.1s, duration: 6s, fault: move-group, target: n1, params: {first: remove}}
  - {at: 13s, duration: 3s, fault: pause, target: n2}
  - {at: 13.1s, duration: 6s, fault: move-group, target: n2, params: {first: remove}}
  - {at: 25s, duration: 3s, fault: pause, target: n3}
  - {at: 25.1s, duration: 6s, fault: move-group, target: n3, params: {first: remove}}
  - {at: 37s, duration: 3s, fault: pause, target: n4}
  - {at: 37.1s, duration: 6s, fault: move-group, target: n4, params: {first: remove}}
