# A node misses the snapshots of all groups.
steps:
  - {at: 1s, duration: 2s, fault: kill, target: n1}
