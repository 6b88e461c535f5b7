rule: election-timeout-too-short
defaults:
  old: {spec: {replicas: 3, etcd: {}}}
  expect: allow
  warnings:
  - >-
    election-timeout (1000 by default) is less than five times heartbeat-interval (100 by default), so Quorate will not apply spec.etcd.options. Raise election-timeout. (election-timeout-too-short)
cases:
- name: only the heartbeat
  patch: {spec: {etcd: {options: {heartbeat-interval: 201}}}}
- name: the longest heartbeat for the default timeout
  patch: {spec: {etcd: {options: {heartbeat-interval: 200}}}}
  warnings: []
- name: only the timeout
  patch: {spec: {etcd: {options: {election-timeout: 499}}}}
- name: the shortest timeout for the default heartbeat
  patch: {spec: {etcd: {options: {election-timeout: 500}}}}
  warnings: []
- name: both as strings
  patch: {spec: {etcd: {options: {election-timeout: '2499', heartbeat-interval: '500'}}}}
- name: five times
  patch: {spec: {etcd: {options: {election-timeout: 2500, heartbeat-interval: 500}}}}
  warnings: []
- name: just below the default timeout
  patch: {spec: {etcd: {options: {election-timeout: 999, heartbeat-interval: 200}}}}
- name: a value that is out of range anyway
  patch: {spec: {etcd: {options: {heartbeat-interval: 10000000000}}}}
  warnings: []
- name: another change
  old: {spec: {etcd: {options: {heartbeat-interval: 500}}}}
  patch: {spec: {replicas: 5}}
  warnings: []
- name: a timeout that is out of range anyway
  patch: {spec: {etcd: {options: {election-timeout: '0000000001'}}}}
  warnings: []
- name: the options are removed
  old: {spec: {etcd: {options: {heartbeat-interval: 500}}}}
  patch: {spec: {etcd: {options: null}}}
  warnings: []
