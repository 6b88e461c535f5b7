rule: lifecycle-too-short
defaults:
  old: {spec: {etcdRef: {name: orders}, identityRef: {name: key}, schedule: '@hourly', objectStore: {bucket: backups}}}
  message: >-
    This spec.lifecycleExpirationDays is refused: the bucket would delete snapshots that spec.retention (48 by default), spec.keep or spec.continuous.window needs. The window also needs the scheduled snapshot before its start. Lower those fields, or raise the age of the bucket's rule and this field. (lifecycle-too-short)
cases:
- name: no lifecycle rule
  patch: {spec: {keep: {monthly: 12}}}
  expect: allow
- name: the default retention in two days
  patch: {spec: {lifecycleExpirationDays: 2}}
  expect: allow
- name: one more hourly snapshot
  patch: {spec: {lifecycleExpirationDays: 2, retention: 49}}
  expect: deny
- name: hourly by cron
  patch: {spec: {schedule: '17 * * * *', lifecycleExpirationDays: 2, retention: 48}}
  expect: allow
- name: hourly by cron, a day too short
  patch: {spec: {schedule: '17 * * * *', lifecycleExpirationDays: 1, retention: 48}}
  expect: deny
- name: daily
  patch: {spec: {schedule: '@daily', lifecycleExpirationDays: 30, retention: 30}}
  expect: allow
- name: daily, a day too short
  patch: {spec: {schedule: '@daily', lifecycleExpirationDays: 29, retention: 30}}
  expect: deny
- name: daily by cron
  patch: {spec: {schedule: '0 3 * * *', lifecycleExpirationDays: 30, retention: 30}}
  expect: allow
- name: daily by cron, a day too short
  patch: {spec: {schedule: '0 3 * * *', lifecycleExpirationDays: 29, retention: 30}}
  expect: deny
- name: weekly
  patch: {spec: {schedule: '@weekly', lifecycleExpirationDays: 700, retention: 100}}
  expect: allow
- name: weekly, a day too short
  patch: {spec: {schedule: '@weekly', lifecycleExpirationDays: 699, retention: 100}}
  expect: deny
- name: weekly by cron
  patch: {spec: {schedule: '0 3 * * 0', lifecycleExpirationDays: 700, retention: 100}}
  expect: allow
- name: weekly by cron, a day too short
  patch: {spec: {schedule: '0 3 * * 0', lifecycleExpirationDays: 699, retention: 100}}
  expect: deny
- name: a schedule that only the controller can judge
  patch: {spec: {schedule: '*/2 * * * *', lifecycleExpirationDays: 1, retention: 500, continuous: {window: 24h}}}
  expect: allow
- name: a longer window with that schedule
  patch: {spec: {schedule: '*/2 * * * *', lifecycleExpirationDays: 1, continuous: {window: 24h1s}}}
  expect: deny
- name: a window and the snapshot before it
  patch: {spec: {lifecycleExpirationDays: 2, continuous: {window: 47h}}}
  expect: allow
- name: a longer window
  patch: {spec: {lifecycleExpirationDays: 2, continuous: {window: 47h1s}}}
  expect: deny
- name: daily snapshots that fit
  patch: {spec: {lifecycleExpirationDays: 3, keep: {daily: 3}}}
  expect: allow
- name: daily snapshots that expire
  patch: {spec: {lifecycleExpirationDays: 2, keep: {daily: 3}}}
  expect: deny
- name: weekly snapshots that fit
  patch: {spec: {lifecycleExpirationDays: 21, keep: {weekly: 3}}}
  expect: allow
- name: weekly snapshots that expire
  patch: {spec: {lifecycleExpirationDays: 20, keep: {weekly: 3}}}
  expect: deny
- name: monthly snapshots that fit
  patch: {spec: {lifecycleExpirationDays: 90, keep: {monthly: 3}}}
  expect: allow
- name: monthly snapshots that expire
  patch: {spec: {lifecycleExpirationDays: 89, keep: {monthly: 3}}}
  expect: deny
- name: an empty policy
  patch: {spec: {lifecycleExpirationDays: 1, retention: 1, keep: {}}}
  expect: allow
- name: an ExternalEtcdBackup
  resource: externaletcdbackups
  old: {spec: {etcdRef: null, endpoints: ['https://192.0.2.10:2379']}}
  patch: {spec: {lifecycleExpirationDays: 1}}
  expect: deny
