rule: machine-role-immutable
defaults:
  old: {spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}}
cases:
- name: another role
  patch: {spec: {role: worker}}
  expect: deny
  message: 'Changing a machine''s role is refused: a control plane node runs an etcd member and a worker does not. Delete this TalosMachine and create one with the new role. (machine-role-immutable)'
- name: another endpoint
  patch: {spec: {endpoint: cp-9.example.com}}
  expect: allow
