rule: restart-check-needs-override
defaults:
  old: {metadata: {name: orders}, spec: {replicas: 3}}
  message: >-
    Setting quorate.dev/skip-restart-check is refused without the verb override on the Etcd: Quorate would stop healthy members that might not start again. Ask an administrator to grant the verb, for instance with the ClusterRole quorate-override. (restart-check-needs-override)
cases:
- name: by somebody without the verb
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  expect: deny
- name: by somebody who holds it
  allow: [{verb: override, resource: etcds, name: orders, namespace: default}]
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  expect: allow
- name: the verb on another Etcd
  allow: [{verb: override, resource: etcds, name: stock}]
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  expect: deny
- name: the verb in another namespace
  allow: [{verb: override, resource: etcds, name: orders, namespace: kube-system}]
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  expect: deny
- name: another verb
  allow: [{verb: update, resource: etcds, name: orders}]
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  expect: deny
- name: from a value that has no effect
  old: {metadata: {annotations: {quorate.dev/skip-restart-check: 'false'}}}
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  expect: deny
- name: a value that has no effect
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'false'}}}
  expect: allow
- name: at the creation
  operation: CREATE
  old: null
  new: {metadata: {name: orders, annotations: {quorate.dev/skip-restart-check: 'true'}}, spec: {replicas: 3}}
  expect: deny
- name: another change while it is set
  old: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  patch: {spec: {progressDeadlineSeconds: 900}}
  expect: allow
- name: removing it
  old: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: null}}}
  expect: allow
- name: the controller is left out
  controller: true
  fires: false
  patch: {metadata: {annotations: {quorate.dev/skip-restart-check: 'true'}}}
  expect: allow
