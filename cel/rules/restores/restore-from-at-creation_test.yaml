rule: restore-from-at-creation
defaults:
  old: {spec: {replicas: 3, etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, snapshot: etcd-20260131T020000Z.snapshot.age}}}, status: {clusterID: a1}}
  message: >-
    Adding restoreFrom while the cluster is forming is refused: its members may already be starting without data. To restore now, delete this Etcd and create it with restoreFrom. For a later rebuild, add the field once status.clusterID is set. (restore-from-at-creation)
cases:
- name: left as it is
  patch: {spec: {replicas: 5}}
  expect: allow
- name: another snapshot
  patch: {spec: {etcd: {restoreFrom: {snapshot: etcd-20260201T020000Z.snapshot.age}}}}
  expect: allow
- name: corrected before the cluster has formed
  old: {status: null}
  patch: {spec: {etcd: {restoreFrom: {snapshot: etcd-20260201T020000Z.snapshot.age}}}}
  expect: allow
- name: added after the cluster has formed
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, target: {latest: true}}}}}
  expect: allow
- name: added while the cluster is forming
  old: {spec: {etcd: null}, status: null}
  patch: {spec: {etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, snapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: deny
- name: added while the Etcd waits beside earlier data
  old: {spec: {etcd: null}, status: {clusterID: null, lastErrors: [{code: ERR_SYNC_RESOURCE}, {code: ERR_EARLIER_DATA}]}}
  patch: {spec: {etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, target: {latest: true}}}}}
  expect: allow
- name: added while another error delays the cluster
  old: {spec: {etcd: null}, status: {clusterID: null, lastErrors: [{code: ERR_SYNC_RESOURCE}]}}
  patch: {spec: {etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, target: {latest: true}}}}}
  expect: deny
- name: taken out of the manifest
  patch: {spec: {etcd: null}}
  expect: allow
- name: the stored status counts, not the one that is sent
  raw: true
  old: {spec: {etcd: {peerPort: 2380, restoreFrom: null}}, status: null}
  patch: {spec: {etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, target: {latest: true}}}}, status: {clusterID: a1}}
  expect: deny
- name: a forming cluster without the field
  old: {spec: {etcd: null}, status: null}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: the stored errors count, not those that are sent
  raw: true
  old: {spec: {etcd: {peerPort: 2380, restoreFrom: null}}, status: {clusterID: null, lastErrors: [{code: ERR_EARLIER_DATA}]}}
  patch:
    spec: {etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, target: {latest: true}}}}
    status: {lastErrors: null}
  expect: allow
