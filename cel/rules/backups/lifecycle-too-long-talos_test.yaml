rule: lifecycle-too-long-talos
defaults:
  old: {spec: {clusterRef: {name: quay}, schedule: '@hourly', objectStore: {bucket: backups}}}
  message: >-
    This spec.lifecycleExpirationDays is refused: so many objects would accumulate that Quorate could not list them all. Hourly snapshots allow 366 days, more frequent ones allow proportionally fewer, and a continuous backup allows three days for each second of its interval. Take snapshots less often, raise spec.continuous.interval, or lower the age of the bucket's rule and this field. (lifecycle-too-long-talos)
cases:
- name: no lifecycle rule
  patch: {spec: {continuous: {}}}
  expect: allow
- name: the defaults for 90 days
  patch: {spec: {lifecycleExpirationDays: 90, continuous: {}}}
  expect: allow
- name: hourly snapshots for a year
  patch: {spec: {lifecycleExpirationDays: 366}}
  expect: allow
- name: hourly snapshots for a day more
  patch: {spec: {lifecycleExpirationDays: 367}}
  expect: deny
- name: the same by cron
  patch: {spec: {lifecycleExpirationDays: 367, schedule: '17 * * * *'}}
  expect: deny
- name: every ten minutes for 60 days
  patch: {spec: {lifecycleExpirationDays: 60, schedule: '*/10 * * * *'}}
  expect: allow
- name: every ten minutes for a day more
  patch: {spec: {lifecycleExpirationDays: 61, schedule: '*/10 * * * *'}}
  expect: deny
- name: daily snapshots for two years
  patch: {spec: {lifecycleExpirationDays: 730, schedule: '0 3 * * *'}}
  expect: allow
- name: a short interval for too long
  patch: {spec: {lifecycleExpirationDays: 16, continuous: {interval: 5s}}}
  expect: deny
