rule: change-freeze
defaults:
  old: {spec: {replicas: 3}}
  patch: {spec: {replicas: 5}}
  now: 2030-12-24T12:00:00Z
  message: Changes to Etcds are frozen from 20 December to 5 January. Ask the on-call team. (change-freeze)
cases:
- {name: before the freeze, now: "2030-12-19T23:59:59Z", expect: allow}
- {name: at its start, now: "2030-12-20T00:00:00Z", expect: deny}
- {name: during the freeze, expect: deny}
- {name: at its end, now: "2031-01-06T00:00:00Z", expect: allow}
- {name: after the freeze, now: "2031-02-01T00:00:00Z", expect: allow}
- {name: a deletion, operation: DELETE, expect: deny}
- {name: a label, patch: {spec: {replicas: 3}, metadata: {labels: {team: storage}}}, expect: allow}
- {name: the on-call team, user: {groups: [on-call]}, expect: allow}
