rule: snapshot-count-crowds-memory
defaults:
  old: {spec: {replicas: 3, etcd: {}}}
  expect: allow
  warnings:
  - >-
    etcd keeps snapshot-count writes in memory, and at 1 KiB each they would take more than half of spec.pod.resources.limits.memory. Lower the count, or raise the limit. (snapshot-count-crowds-memory)
cases:
- name: too many
  patch: {spec: {pod: {resources: {limits: {memory: 512Mi}}}, etcd: {options: {snapshot-count: 262145}}}}
- name: half of the limit
  patch: {spec: {pod: {resources: {limits: {memory: 512Mi}}}, etcd: {options: {snapshot-count: 262144}}}}
  warnings: []
- name: a lower limit
  old: {spec: {pod: {resources: {limits: {memory: 4Gi}}}, etcd: {options: {snapshot-count: 1000000}}}}
  patch: {spec: {pod: {resources: {limits: {memory: 1Gi}}}}}
- name: a higher count
  old: {spec: {pod: {resources: {limits: {memory: 1Gi}}}, etcd: {options: {snapshot-count: 1000}}}}
  patch: {spec: {etcd: {options: {snapshot-count: 1000000}}}}
- name: no limit
  patch: {spec: {etcd: {options: {snapshot-count: 1000000}}}}
  warnings: []
- name: no count
  patch: {spec: {pod: {resources: {limits: {memory: 128Mi}}}}}
  warnings: []
- name: a value that is out of range anyway
  patch: {spec: {pod: {resources: {limits: {memory: 1Gi}}}, etcd: {options: {snapshot-count: 10000000000}}}}
  warnings: []
- name: another change
  old: {spec: {pod: {resources: {limits: {memory: 1Gi}}}, etcd: {options: {snapshot-count: 1000000}}}}
  patch: {spec: {replicas: 5}}
  warnings: []
