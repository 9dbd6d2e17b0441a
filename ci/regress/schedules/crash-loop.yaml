# Kills all members under load, over and over, because only one of some hundred kills falls between the two writes.
steps:
  - {at: 2s, duration: 55s, fault: crash-loop, target: all, params: {up: 1200ms, down: 0s}}
