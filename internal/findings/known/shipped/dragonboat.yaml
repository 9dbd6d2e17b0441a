known:
  - {name: 'dragonboat, silence after the wall clock was set back', kind: outage, cause: dragonboat-breaker}
  - {name: 'dragonboat, a snapshot ahead of the stored commit index', kind: outage, cause: dragonboat-snapshot-ahead}
