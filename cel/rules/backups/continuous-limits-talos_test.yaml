rule: continuous-limits-talos
defaults:
  old: {spec: {clusterRef: {name: quay}, schedule: '@hourly', objectStore: {bucket: backups}}}
  message: >-
    This spec.continuous is refused: recording and listing the changes would overload the object store, or keep none of them. Set an interval from 5s to 10m, and a window of 1 to 20,000 intervals. (continuous-limits-talos)
cases:
- name: the defaults
  patch: {spec: {continuous: {}}}
  expect: allow
- name: the shortest interval
  patch: {spec: {continuous: {interval: 5s}}}
  expect: allow
- name: a shorter interval
  patch: {spec: {continuous: {interval: 4s, window: 1h}}}
  expect: deny
- name: the longest interval
  patch: {spec: {continuous: {interval: 10m}}}
  expect: allow
- name: a longer interval
  patch: {spec: {continuous: {interval: 10m1s}}}
  expect: deny
- name: a window of one interval
  patch: {spec: {continuous: {interval: 1m, window: 60s}}}
  expect: allow
- name: a shorter window
  patch: {spec: {continuous: {interval: 1m, window: 59s}}}
  expect: deny
- name: a window of 20,000 intervals
  patch: {spec: {continuous: {interval: 9s, window: 50h}}}
  expect: allow
- name: a longer window
  patch: {spec: {continuous: {interval: 9s, window: 50h1s}}}
  expect: deny
- name: no continuous backup
  patch: {spec: {schedule: '@daily'}}
  expect: allow
