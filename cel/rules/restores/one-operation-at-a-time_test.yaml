rule: one-operation-at-a-time
defaults:
  operation: CREATE
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  allow: [{verb: override, resource: talosclusters}]
  message: 'A second operation on cluster prod is refused: operation first has not completed. Wait until its phase is Completed, or delete it if it must not run. (one-operation-at-a-time)'
cases:
- name: the first
  expect: allow
- name: another is running
  live: {operations: [{metadata: {name: done}, spec: {clusterRef: {name: prod}}, status: {phase: Completed}}, {metadata: {name: first}, spec: {clusterRef: {name: prod}}, status: {phase: Running}}]}
  expect: deny
- name: another is held
  live: {operations: [{metadata: {name: other}, spec: {clusterRef: {name: test}}, status: {phase: Running}}, {metadata: {name: first}, spec: {clusterRef: {name: prod}}, status: {phase: Held}}]}
  expect: deny
- name: another has no status yet
  live: {operations: [{metadata: {name: first}, spec: {clusterRef: {name: prod}}}]}
  expect: deny
- name: another has completed
  live: {operations: [{metadata: {name: first}, spec: {clusterRef: {name: prod}}, status: {phase: Completed}}]}
  expect: allow
- name: another is of another cluster
  live: {operations: [{metadata: {name: first}, spec: {clusterRef: {name: test}}, status: {phase: Running}}]}
  expect: allow
