rule: restore-from-alone
defaults:
  operation: CREATE
  new: {spec: {replicas: 3, etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, snapshot: etcd-20260131T020000Z.snapshot.age}}}}
  message: >-
    Setting restoreFrom together with storage.adoptClusterID or bootstrapWithExistingCluster is refused: an Etcd can get its initial data from only one source. Set only one of these fields. (restore-from-alone)
cases:
- name: a snapshot alone
  expect: allow
- name: with volumes
  patch: {spec: {storage: {adoptClusterID: a1}}}
  expect: deny
- name: with a source
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src.example.com:2380']}], clientEndpoints: ['https://src.example.com:2379']}}}}
  expect: deny
- name: volumes alone
  patch: {spec: {etcd: null, storage: {adoptClusterID: a1}}}
  expect: allow
