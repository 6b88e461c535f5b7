rule: replicas-over-seven
defaults:
  old: {spec: {replicas: 7}}
  expect: allow
  warnings: ['spec.replicas: with 9 members each write waits for 5 of them: use 7 or fewer (replicas-over-seven)']
cases:
- {name: 5 to 7, old: {spec: {replicas: 5}}, patch: {spec: {replicas: 7}}, warnings: []}
- name: 7 to 8
  patch: {spec: {replicas: 8}}
  warnings:
  - 'spec.replicas: 8 members have a failure tolerance of 3, the same as 7: use 7 or 9 (replicas-even)'
  - 'spec.replicas: with 8 members each write waits for 5 of them: use 7 or fewer (replicas-over-seven)'
- {name: 7 to 9, patch: {spec: {replicas: 9}}}
- {name: 7 to 9 with kubectl scale, subresource: scale, patch: {spec: {replicas: 9}}}
- {name: created at 9, operation: CREATE, patch: {spec: {replicas: 9}}}
- {name: 9 as it was, old: {spec: {replicas: 9}}, patch: {spec: {deletionProtection: false}}, warnings: []}
