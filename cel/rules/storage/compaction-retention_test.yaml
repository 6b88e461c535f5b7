rule: compaction-retention
defaults:
  operation: CREATE
  message: >-
    This retention is refused: it does not match the compaction mode. Use a duration such as 30m or 1h for mode Periodic, a number of revisions for mode Revision, and no retention for mode Never. (compaction-retention)
cases:
- name: a time
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Periodic, retention: 30m}}}}
  expect: allow
- name: a time without its unit
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Periodic, retention: '30'}}}}
  expect: deny
- name: no time
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Periodic}}}}
  expect: deny
- name: revisions
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Revision, retention: '1000'}}}}
  expect: allow
- name: revisions with a unit
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Revision, retention: 1h}}}}
  expect: deny
- name: no revisions
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Revision}}}}
  expect: deny
- name: never
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Never}}}}
  expect: allow
- name: never, with a time
  new: {spec: {replicas: 3, etcd: {autoCompaction: {mode: Never, retention: 1h}}}}
  expect: deny
