# Flips a bit in the log of a single node, to which nobody can restore what it drops.
steps:
  - {at: 4s, duration: 1s, fault: file, target: one, params: {kind: flip, files: "*.wal"}}
