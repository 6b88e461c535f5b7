rule: keep-limit
defaults:
  old: {spec: {etcdRef: {name: orders}, identityRef: {name: key}, schedule: '@hourly', objectStore: {bucket: backups}}}
  message: >-
    Retaining more than 400 snapshots with spec.keep is refused: the status could not list the oldest ones for a restore. Lower spec.retention or the numbers in spec.keep. (keep-limit)
cases:
- name: the longest retention alone
  patch: {spec: {retention: 500}}
  expect: allow
- name: 400 in all
  patch: {spec: {retention: 100, keep: {daily: 100, weekly: 100, monthly: 100}}}
  expect: allow
- name: one more
  patch: {spec: {retention: 101, keep: {daily: 100, weekly: 100, monthly: 100}}}
  expect: deny
- name: 400 beside an empty policy
  patch: {spec: {retention: 400, keep: {}}}
  expect: allow
- name: one more beside an empty policy
  patch: {spec: {retention: 401, keep: {}}}
  expect: deny
- name: an ExternalEtcdBackup
  resource: externaletcdbackups
  old: {spec: {etcdRef: null, endpoints: ['https://192.0.2.10:2379']}}
  patch: {spec: {retention: 401, keep: {}}}
  expect: deny
