steps:
  - {at: 1s, duration: 3s, fault: remove, target: n2, params: {voters: "2"}}
  - {at: 9s, duration: 3s, fault: remove, target: n3, params: {voters: "2"}}
  - {at: 18s, duration: 12s, fault: upgrade, params: {pause: 1s, back: never}}
