rule: replicas-even
x-warnings:
- &two 'spec.replicas: 2 members have a failure tolerance of 0, the same as 1: use 1 or 3 (replicas-even)'
- &four 'spec.replicas: 4 members have a failure tolerance of 1, the same as 3: use 3 or 5 (replicas-even)'
- &eight 'spec.replicas: 8 members have a failure tolerance of 3, the same as 7: use 7 or 9 (replicas-even)'
- &slow 'spec.replicas: with 8 members each write waits for 5 of them: use 7 or fewer (replicas-over-seven)'
defaults:
  old: {spec: {replicas: 3}}
  expect: allow
  warnings: []
cases:
- {name: created at 3, operation: CREATE}
- {name: created at 2, operation: CREATE, patch: {spec: {replicas: 2}}, warnings: [*two]}
- {name: created at 0, operation: CREATE, patch: {spec: {replicas: 0}}}
- {name: 3 to 4, patch: {spec: {replicas: 4}}, warnings: [*four]}
- {name: 3 to 4 with kubectl scale, subresource: scale, patch: {spec: {replicas: 4}}, warnings: [*four]}
- {name: 4 to 3, old: {spec: {replicas: 4}}, patch: {spec: {replicas: 3}}}
- {name: 4 as it was, old: {spec: {replicas: 4}}, patch: {spec: {deletionProtection: false}}}
- {name: 4 to 0, old: {spec: {replicas: 4}}, patch: {spec: {replicas: 0}}}
- {name: 0 to 4, old: {spec: {replicas: 0}}, patch: {spec: {replicas: 4}}, warnings: [*four]}
- {name: 7 to 8, old: {spec: {replicas: 7}}, patch: {spec: {replicas: 8}}, warnings: [*eight, *slow]}
- {name: deleted, operation: DELETE, old: {spec: {replicas: 4}}, fires: false}
- name: beside a refusal
  patch: {spec: {replicas: 4, storage: {size: 1Mi}}}
  expect: {verdict: deny, rule: storage-too-small}
  messageContains: 128Mi
