rule: storage-too-small
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    A storage.size below 128Mi is refused: etcd needs that much for an empty write-ahead log. Check the unit, and use at least 1Gi. (storage-too-small)
cases:
- {name: no unit, operation: CREATE, patch: {spec: {storage: {size: 8}}}, expect: deny}
- {name: the least, operation: CREATE, patch: {spec: {storage: {size: 128Mi}}}, expect: allow}
- {name: lowered, patch: {spec: {storage: {size: 100Mi}}}, expect: deny}
- {name: a stored size stays editable, old: {spec: {storage: {size: 100Mi}}}, patch: {spec: {storage: {class: fast}}}, expect: allow}
- {name: no size, raw: true, patch: {spec: {replicas: 5}}, expect: allow}
