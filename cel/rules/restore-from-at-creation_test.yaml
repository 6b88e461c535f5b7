rule: restore-from-at-creation
defaults:
  old: {spec: {replicas: 3, etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, snapshot: etcd-20260131T020000Z.snapshot.age}}}, status: {clusterID: a1}}
  message: >-
    Setting restoreFrom on an existing Etcd is refused: it would have no effect. Restore this Etcd with quorate restore etcd, or create a new Etcd. (restore-from-at-creation)
cases:
- name: left as it is
  patch: {spec: {replicas: 5}}
  expect: allow
- name: another snapshot
  patch: {spec: {etcd: {restoreFrom: {snapshot: etcd-20260201T020000Z.snapshot.age}}}}
  expect: deny
- name: corrected before the cluster has formed
  old: {status: null}
  patch: {spec: {etcd: {restoreFrom: {snapshot: etcd-20260201T020000Z.snapshot.age}}}}
  expect: allow
- name: set later
  old: {spec: {etcd: null}, status: null}
  patch: {spec: {etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, snapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: deny
- name: taken out of the manifest
  patch: {spec: {etcd: null}}
  expect: allow
- name: the stored status counts, not the one that is sent
  raw: true
  old: {spec: {etcd: {peerPort: 2380}}}
  patch: {spec: {etcd: {restoreFrom: {snapshot: etcd-20260201T020000Z.snapshot.age}}}, status: null}
  expect: deny
