rule: quota-fits-volume
defaults:
  old: {spec: {replicas: 3, storage: {size: 5Gi}}}
  message: >-
    A quota larger than spec.storage.size is refused: the disks of all members would fill up at once, and the quorum would be lost without an alarm. Raise spec.storage.size to four times the quota, or lower the quota. (quota-fits-volume)
cases:
- {name: too large, patch: {spec: {etcd: {quota: 6Gi}}}, expect: deny}
- {name: too many bytes, patch: {spec: {etcd: {quotaBackendBytes: 17179869184}}}, expect: deny}
- {name: at creation, operation: CREATE, patch: {spec: {etcd: {quota: 6Gi}}}, expect: deny}
- {name: the largest that passes, patch: {spec: {etcd: {quota: 5Gi}}}, expect: allow}
- {name: the default, patch: {spec: {replicas: 5}}, expect: allow}
- {name: together with a larger volume, patch: {spec: {etcd: {quota: 6Gi}, storage: {size: 40Gi}}}, expect: allow}
- {name: a smaller volume, old: {spec: {etcd: {quota: 5Gi}}}, patch: {spec: {storage: {size: 4Gi}}}, expect: deny}
- {name: a stored quota is raised, old: {spec: {etcd: {quota: 5Gi}}}, patch: {spec: {etcd: {quota: 6Gi}}}, expect: deny}
- {name: stored bytes are raised, old: {spec: {etcd: {quotaBackendBytes: 67108864}}}, patch: {spec: {etcd: {quotaBackendBytes: 17179869184}}}, expect: deny}
- {name: stored bytes stay editable, old: {spec: {etcd: {quotaBackendBytes: 17179869184}}}, patch: {spec: {replicas: 5}}, expect: allow}
- {name: the volume of a stored quota grows a little, old: {spec: {etcd: {quota: 6Gi}}}, patch: {spec: {storage: {size: 5200Mi}}}, expect: allow}
