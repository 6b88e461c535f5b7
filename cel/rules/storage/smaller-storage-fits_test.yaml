rule: smaller-storage-fits
defaults:
  old:
    spec: {replicas: 3, storage: {size: 8Gi, onResize: Replace}}
    status: {space: {volume: 8Gi, quota: 2Gi, size: 900Mi}}
  message: >-
    Reducing storage.size is refused: the database and its quota would not fit. The quota can be at most 40% of the new size, and the
    database at most 90% of the quota. status.space has both. Lower spec.etcd.quota in the same change, or choose a larger size.
    (smaller-storage-fits)
cases:
- {name: the smallest size for the quota, patch: {spec: {storage: {size: 5Gi}}}, expect: allow}
- {name: too small for the quota, patch: {spec: {storage: {size: 5119Mi}}}, expect: deny}
- {name: with the lowest quota for the database, patch: {spec: {storage: {size: 4Gi}, etcd: {quota: 1000Mi}}}, expect: allow}
- {name: with a quota in bytes, patch: {spec: {storage: {size: 4Gi}, etcd: {quotaBackendBytes: 1073741824}}}, expect: allow}
- {name: the database fills the lower quota, patch: {spec: {storage: {size: 4Gi}, etcd: {quota: 999Mi}}}, expect: deny}
- {name: a size that stays, old: {spec: {storage: {size: 4Gi}}}, patch: {spec: {replicas: 5}}, expect: allow}
- {name: a growth taken back, old: {status: {space: {volume: 4Gi}}}, patch: {spec: {storage: {size: 4Gi}}}, expect: allow}
- {name: no volume exists yet, old: {status: null}, patch: {spec: {storage: {size: 1Gi}}}, expect: allow}
- name: the volumes are kept
  patch: {spec: {storage: {size: 1Gi, onResize: Keep}}}
  expect: {verdict: deny, rule: storage-not-smaller}
  message: >-
    Reducing storage.size is refused: PVCs cannot shrink. To give the members smaller volumes one at a time, set storage.onResize to
    Replace, which needs at least three members. (storage-not-smaller)
- {name: a status sent along helps nobody, raw: true, patch: {spec: {storage: {size: 4Gi}}, status: null}, expect: deny}
- name: a database size sent along helps nobody
  raw: true
  patch: {spec: {storage: {size: 4Gi}, etcd: {quota: 999Mi}}, status: null}
  expect: deny
- {name: no quota is recorded yet, old: {status: {space: {quota: null}}}, patch: {spec: {storage: {size: 1Gi}}}, expect: allow}
- {name: no database size is recorded yet, old: {status: {space: {size: null}}}, patch: {spec: {storage: {size: 5Gi}}}, expect: allow}
