release: v4.0.0-20250723143628-076c7f6497dc
known:
  - {name: 'dragonboat, silence after the wall clock was set back', kind: outage, cause: dragonboat-breaker}
  - {name: 'dragonboat, a snapshot ahead of the stored commit index', kind: outage, cause: dragonboat-snapshot-ahead}
