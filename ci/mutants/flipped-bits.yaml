# Flips a bit in a file of one node after the other.
steps:
  - {at: 4s, duration: 1s, fault: file, target: one, params: {kind: flip}}
  - {at: 8s, duration: 1s, fault: file, target: one, params: {kind: flip}}
  - {at: 12s, duration: 1s, fault: file, target: one, params: {kind: flip}}
  - {at: 16s, duration: 1s, fault: file, target: one, params: {kind: flip}}
