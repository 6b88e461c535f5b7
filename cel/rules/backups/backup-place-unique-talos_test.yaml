rule: backup-place-unique-talos
defaults:
  new:
    metadata: {name: weekly}
    spec:
      clusterRef: {name: orders}
      schedule: '@weekly'
      objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}
  message: >-
    A second backup in the same place is refused: TalosEtcdBackup hourly already stores the snapshots of orders there. Give this backup its own spec.objectStore.prefix. To keep daily or weekly snapshots, set spec.keep in one backup instead. (backup-place-unique-talos)
cases:
- name: the first backup
  expect: allow
- name: the same place
  live: {backups: [{metadata: {name: hourly}, spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}}}]}
  expect: deny
- name: the root of an AWS bucket, after a backup of another cluster
  new: {spec: {objectStore: {endpoint: null, prefix: null}}}
  live:
    backups:
    - {metadata: {name: billing}, spec: {clusterRef: {name: billing}, objectStore: {bucket: backups}}}
    - {metadata: {name: hourly}, spec: {clusterRef: {name: orders}, objectStore: {bucket: backups}}}
  expect: deny
- name: another prefix, bucket, endpoint or cluster
  live:
    backups:
    - {metadata: {name: a}, spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups}}}
    - {metadata: {name: b}, spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: offsite, prefix: orders}}}
    - {metadata: {name: c}, spec: {clusterRef: {name: orders}, objectStore: {bucket: backups, prefix: orders}}}
    - {metadata: {name: d}, spec: {clusterRef: {name: billing}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}}}
  expect: allow
- name: one of an existing pair
  live:
    backups:
    - {metadata: {name: hourly}, spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}}}
    - {metadata: {name: weekly}, spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}}}
  expect: allow
- name: one of an existing pair at the root of an AWS bucket
  new: {spec: {objectStore: {endpoint: null, prefix: null}}}
  live:
    backups:
    - {metadata: {name: hourly}, spec: {clusterRef: {name: orders}, objectStore: {bucket: backups}}}
    - {metadata: {name: weekly}, spec: {clusterRef: {name: orders}, objectStore: {bucket: backups}}}
  expect: allow
- name: a move to another backup's place
  live:
    backups:
    - {metadata: {name: weekly}, spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: weekly}}}
    - {metadata: {name: hourly}, spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}}}
  expect: deny
- name: only a label
  old: &stored
    metadata: {name: weekly}
    spec:
      clusterRef: {name: orders}
      schedule: '@weekly'
      objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}
  new: {metadata: {labels: {team: shop}}}
  live: &taken
    backups:
    - metadata: {name: hourly}
      spec: {clusterRef: {name: orders}, objectStore: {endpoint: 'https://s3.example.com', bucket: backups, prefix: orders}}
  expect: allow
- name: an update of the spec
  old: *stored
  new: {spec: {schedule: '@daily'}}
  live: *taken
  expect: deny
