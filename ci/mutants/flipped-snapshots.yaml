# Flips a bit in the snapshot of one node after the other.
steps:
  - {at: 4s, duration: 1s, fault: file, target: one, params: {kind: flip, files: "*.snap"}}
  - {at: 8s, duration: 1s, fault: file, target: one, params: {kind: flip, files: "*.snap"}}
  - {at: 12s, duration: 1s, fault: file, target: one, params: {kind: flip, files: "*.snap"}}
  - {at: 16s, duration: 1s, fault: file, target: one, params: {kind: flip, files: "*.snap"}}
