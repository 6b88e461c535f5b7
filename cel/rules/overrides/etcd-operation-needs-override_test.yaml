rule: etcd-operation-needs-override
defaults:
  operation: CREATE
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders, clusterID: c1}}
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    Restoring or recovering is refused without the verb override on the Etcd. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (etcd-operation-needs-override)
cases:
- name: by somebody without the verb
  expect: deny
- name: by somebody who holds it
  allow: [{verb: override, resource: etcds, name: orders, namespace: default}]
  expect: allow
- name: the verb on another Etcd
  allow: [{verb: override, resource: etcds, name: stock}]
  expect: deny
- name: the verb in another namespace
  allow: [{verb: override, resource: etcds, name: orders, namespace: kube-system}]
  expect: deny
- name: the verb on a TalosCluster of that name
  allow: [{verb: override, resource: talosclusters, name: orders}]
  expect: deny
- name: another verb
  allow: [{verb: update, resource: etcds, name: orders}]
  expect: deny
- name: the controller is left out, and has no right to create one
  controller: true
  fires: false
  expect: allow
