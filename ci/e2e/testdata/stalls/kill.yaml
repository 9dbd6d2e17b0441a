steps:
  - {at: 2s, duration: 200ms, fault: kill}
