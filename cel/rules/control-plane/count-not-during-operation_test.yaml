rule: count-not-during-operation
defaults:
  old: {metadata: {name: prod}, spec: {controlPlane: {count: 3}}}
  patch: {spec: {controlPlane: {count: 1}}}
  live: {operations: [{metadata: {name: done}, spec: {clusterRef: {name: prod}}, status: {phase: Completed}}, {metadata: {name: rewind}, spec: {clusterRef: {name: prod}}, status: {phase: Running}}]}
  message: 'Lowering the control plane count from 3 to 1 is refused: operation rewind has not completed. Wait until its phase is Completed, then lower the count. (count-not-during-operation)'
cases:
- name: lowered during an operation
  expect: deny
- name: lowered before an operation has a status
  live: {operations: [{metadata: {name: rewind}, spec: {clusterRef: {name: prod}}}]}
  expect: deny
- name: lowered while nothing runs
  live: {operations: []}
  expect: allow
- name: lowered after the operation
  live: {operations: [{metadata: {name: rewind}, spec: {clusterRef: {name: prod}}, status: {phase: Completed}}]}
  expect: allow
- name: lowered during an operation on another cluster
  live: {operations: [{metadata: {name: rewind}, spec: {clusterRef: {name: test}}, status: {phase: Running}}]}
  expect: allow
- name: raised during an operation
  patch: {spec: {controlPlane: {count: 5}}}
  expect: allow
- name: another change during an operation
  patch: {metadata: {labels: {team: storage}}, spec: {controlPlane: {count: 3}}}
  expect: allow
