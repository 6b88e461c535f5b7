rule: quota-in-range
defaults:
  old: {spec: {replicas: 3, storage: {size: 64Gi}}}
  message: >-
    This quota is refused: it must be between 64Mi and 16Gi, and cannot be set together with quotaBackendBytes. Set only quota, for example to 4Gi. (quota-in-range)
cases:
- {name: the least, patch: {spec: {etcd: {quota: 64Mi}}}, expect: allow}
- {name: the most, patch: {spec: {etcd: {quota: 16Gi}}}, expect: allow}
- {name: no unit, patch: {spec: {etcd: {quota: 4}}}, expect: deny}
- {name: too large, patch: {spec: {etcd: {quota: 17Gi}}}, expect: deny}
- {name: both fields, patch: {spec: {etcd: {quota: 1Gi, quotaBackendBytes: 1073741824}}}, expect: deny}
- {name: bytes alone, patch: {spec: {etcd: {quotaBackendBytes: 1073741824}}}, expect: allow}
