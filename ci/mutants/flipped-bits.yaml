# Flips a bit in the snapshot of one node after the other.
steps:
  - {at: 2s, duration: 500ms, fault: file, target: n3, params: {kind: flip, files: "*.snap"}}
  - {at: 4s, duration: 500ms, fault: file, target: n2, params: {kind: flip, files: "*.snap"}}
  - {at: 6s, duration: 500ms, fault: file, target: n1, params: {kind: flip, files: "*.snap"}}
