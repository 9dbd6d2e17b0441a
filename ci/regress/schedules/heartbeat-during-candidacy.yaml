# Pauses the leader until about the time at which a follower stores its new term, which a slow disk prolongs.
steps:
  - {at: 1s, duration: 58s, fault: disk, target: all, params: {kind: slow, delay: 150ms}}
  - {at: 3000ms, duration: 1500ms, fault: pause, target: leader}
  - {at: 7500ms, duration: 1700ms, fault: pause, target: leader}
  - {at: 12000ms, duration: 1900ms, fault: pause, target: leader}
  - {at: 16500ms, duration: 2100ms, fault: pause, target: leader}
  - {at: 21000ms, duration: 1600ms, fault: pause, target: leader}
  - {at: 25500ms, duration: 1800ms, fault: pause, target: leader}
  - {at: 30000ms, duration: 2000ms, fault: pause, target: leader}
  - {at: 34500ms, duration: 2200ms, fault: pause, target: leader}
  - {at: 39000ms, duration: 1500ms, fault: pause, target: leader}
  - {at: 43500ms, duration: 1700ms, fault: pause, target: leader}
  - {at: 48000ms, duration: 1900ms, fault: pause, target: leader}
  - {at: 52500ms, duration: 2100ms, fault: pause, target: leader}
