# Defragments a single node continuously, and kills it several times.
steps:
  - {at: 2s, duration: 40s, fault: maintain, target: all, params: {action: defragment, pause: 20ms}}
  - {at: 4.0s, duration: 200ms, fault: kill, target: all}
  - {at: 8.1s, duration: 200ms, fault: kill, target: all}
  - {at: 12.2s, duration: 200ms, fault: kill, target: all}
  - {at: 16.3s, duration: 200ms, fault: kill, target: all}
  - {at: 20.4s, duration: 200ms, fault: kill, target: all}
  - {at: 24.5s, duration: 200ms, fault: kill, target: all}
  - {at: 28.6s, duration: 200ms, fault: kill, target: all}
  - {at: 32.7s, duration: 200ms, fault: kill, target: all}
  - {at: 36.8s, duration: 200ms, fault: kill, target: all}
