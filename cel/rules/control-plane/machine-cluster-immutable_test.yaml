rule: machine-cluster-immutable
defaults:
  old: {spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}}
cases:
- name: another cluster
  patch: {spec: {clusterRef: {name: test}}}
  expect: deny
  message: 'Moving a machine to another cluster is refused: its etcd member and its credentials belong to the current cluster. Delete this TalosMachine and create one in the other cluster. (machine-cluster-immutable)'
- name: another endpoint
  patch: {spec: {endpoint: cp-9.example.com}}
  expect: allow
