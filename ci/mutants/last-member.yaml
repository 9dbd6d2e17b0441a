# A member is replaced after the one with the highest ID has left.
steps:
  - {at: 1s, duration: 3s, fault: remove, target: n5}
  - {at: 2s, duration: 1s, fault: replace, target: n4}
