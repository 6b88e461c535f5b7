rule: quota-crowds-volume
defaults:
  old: {spec: {replicas: 3, storage: {size: 5Gi}}}
  expect: allow
  warnings:
  - >-
    spec.etcd.quota: above 40% of spec.storage.size, a full database may not leave room to defragment or restore it. Raise spec.storage.size to four times the quota. (quota-crowds-volume)
cases:
- {name: too large, patch: {spec: {etcd: {quota: 3Gi}}}}
- {name: too many bytes, patch: {spec: {etcd: {quotaBackendBytes: 4294967296}}}}
- {name: at creation, operation: CREATE, patch: {spec: {etcd: {quota: 3Gi, tls: {}}}}}
- {name: the largest that passes, patch: {spec: {etcd: {quota: 2Gi}}}, warnings: []}
- {name: the default, patch: {spec: {replicas: 5}}, warnings: []}
- {name: together with a larger volume, patch: {spec: {etcd: {quota: 3Gi}, storage: {size: 40Gi}}}, warnings: []}
- {name: a smaller volume, old: {spec: {etcd: {quota: 2Gi}}}, patch: {spec: {storage: {size: 4Gi}}}}
- {name: a stored quota is raised, old: {spec: {etcd: {quota: 2Gi}}}, patch: {spec: {etcd: {quota: 3Gi}}}}
- {name: stored bytes are raised, old: {spec: {etcd: {quotaBackendBytes: 67108864}}}, patch: {spec: {etcd: {quotaBackendBytes: 4294967296}}}}
- {name: stored bytes stay editable, old: {spec: {etcd: {quotaBackendBytes: 4294967296}}}, patch: {spec: {replicas: 5}}, warnings: []}
- {name: the volume of a stored quota grows a little, old: {spec: {etcd: {quota: 3Gi}}}, patch: {spec: {storage: {size: 5200Mi}}}, warnings: []}
