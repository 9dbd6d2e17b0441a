known:
  - name: silence after the wall clock was set back
    kind: outage
    fault: clock
    log: 'breaker \S+ to \S+ failed'
