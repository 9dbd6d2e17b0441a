# Lets the connections of n1 fail while its wall clock is an hour ahead, and then corrects that clock.
steps:
  - {at: 1s, duration: 5s, fault: clock, target: n1, params: {kind: jump, clock: realtime, by: 1h}}
  - {at: 2s, duration: 6s, fault: kill, target: "n2,n3"}
