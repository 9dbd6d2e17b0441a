# A node stays down for longer than the others may take to serve without it.
steps:
  - {at: 3s, duration: 18s, fault: kill, target: busiest}
