rule: storage-not-smaller
defaults:
  old: {spec: {replicas: 3, storage: {size: 16Gi}}, status: {space: {volume: 16Gi}}}
  message: >-
    Reducing storage.size is refused: PVCs cannot shrink. To give the members smaller volumes one at a time, set storage.onResize to
    Replace, which needs at least three members. (storage-not-smaller)
cases:
- name: smaller
  patch: {spec: {storage: {size: 8Gi}}}
  expect: deny
- name: smaller, as a number
  patch: {spec: {storage: {size: 1073741824}}}
  expect: deny
- name: larger
  patch: {spec: {storage: {size: 1Ti}}}
  expect: allow
- name: the same in another unit
  patch: {spec: {storage: {size: 16384Mi}}}
  expect: allow
- name: a growth taken back that did not happen
  old: {status: {space: {volume: 8Gi}}}
  patch: {spec: {storage: {size: 8Gi}}}
  expect: allow
- name: volumes that are larger than asked for
  old: {status: {space: {volume: 20Gi}}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: no volume exists yet
  old: {status: null}
  patch: {spec: {storage: {size: 8Gi}}}
  expect: allow
- name: a status sent along helps nobody
  raw: true
  patch: {spec: {storage: {size: 8Gi}}, status: null}
  expect: deny
- name: no size now
  raw: true
  patch: {spec: {storage: null}}
  expect: allow
- name: no size before
  raw: true
  old: {spec: {storage: null}}
  patch: {spec: {storage: {size: 8Gi}}}
  expect: allow
- name: the members are replaced
  patch: {spec: {storage: {size: 8Gi, onResize: Replace}}}
  expect: allow
- name: the volumes are kept
  patch: {spec: {storage: {size: 8Gi, onResize: Keep}}}
  expect: deny
- name: too few members to replace one
  old: {spec: {replicas: 2}}
  patch: {spec: {storage: {size: 8Gi, onResize: Replace}}}
  expect: deny
- name: a scale-in at the same time
  patch: {spec: {replicas: 1, storage: {size: 8Gi, onResize: Replace}}}
  expect: deny
