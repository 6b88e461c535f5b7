rule: keep-limit-talos
defaults:
  old: {spec: {clusterRef: {name: quay}, schedule: '@hourly', objectStore: {bucket: backups}}}
  message: >-
    Retaining more than 400 snapshots with spec.keep is refused: the status could not list the oldest ones for a restore. Lower spec.retention or the numbers in spec.keep. (keep-limit-talos)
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
