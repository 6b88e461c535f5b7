rule: pod-stays-selected
defaults:
  old:
    metadata: {name: etcd-0, labels: {app: etcd, tier: data, role: leader, statefulset.kubernetes.io/pod-name: etcd-0}}
    spec: {containers: [{name: etcd, image: etcd}]}
  live:
    external: {spec: {statefulSetRef: {name: etcd}}}
    statefulSet: {spec: {replicas: 3, selector: {matchLabels: {app: etcd}, matchExpressions: [{key: tier, operator: Exists}]}}}
  messageContains: Changing a label by which the StatefulSet selects this pod is refused
cases:
- {name: a selected label, patch: {metadata: {labels: {app: other}}}, expect: deny}
- {name: a label of an expression, patch: {metadata: {labels: {tier: null}}}, expect: deny}
- {name: the label that admission selects, patch: {metadata: {labels: {statefulset.kubernetes.io/pod-name: null}}}, expect: deny}
- {name: another label, patch: {metadata: {labels: {role: follower}}}, expect: allow}
- {name: without a StatefulSet, patch: {metadata: {labels: {app: other}}}, live: {statefulSet: null}, expect: allow}
- name: with the override
  old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}
  patch: {metadata: {labels: {app: other}}}
  expect: allow
