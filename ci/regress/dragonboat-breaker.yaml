# The transport has a circuit breaker for each peer, from lni/goutils v1.4.0, and drops messages unless that is Ready.
# The breaker stores its last failure with UnixNano, which loses the monotonic clock, and state lets it try again only
# when the wall clock has passed that time.
about: >-
  The circuit breakers of dragonboat's transport measure their pauses on the wall clock. If that clock is set back while
  a connection is failing, the node sends nothing to that peer until the clock has reached the time of the failure again.
link: https://github.com/lni/goutils/blob/master/netutil/rubyist/circuitbreaker/circuitbreaker.go
found: "in the second run, after 111 s with the build"
by: [liveness, writes-after-healing]
budget: 6m
plan:
  system: dragonboat
  system-version: v4.0.0-20250723143628-076c7f6497dc
  seed: 1
  nodes: 3
  schedule: schedules/clock-steps-back.yaml
  rate: 50
  time-limit: 10s
  recovery-limit: 20s
  ready-limit: 30s
