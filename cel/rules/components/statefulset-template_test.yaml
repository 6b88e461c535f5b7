rule: statefulset-template
defaults:
  old: {metadata: {name: orders}, spec: {replicas: 3, template: {metadata: {labels: {team: shop}}}}}
cases:
- name: kubectl rollout restart
  patch: {spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: '2030-01-02T15:04:05+01:00'}}}}}
  expect: deny
  message: >-
    Changing the pod template of an Etcd's StatefulSet is refused: all members would restart without the Etcd's admission rules.
    Change spec.pod of the Etcd instead. To restart the members one at a time, run: kubectl patch -n default etcd/orders --type=merge
    -p '{"spec":{"pod":{"annotations":{"kubectl.kubernetes.io/restartedAt":"2030-01-02T15:04:05+01:00"}}}}' (statefulset-template)
- {name: a label of the pods, patch: {spec: {template: {metadata: {labels: {team: plant}}}}}, expect: deny, messageContains: '"now"'}
- {name: a label of the StatefulSet, patch: {metadata: {labels: {team: plant}}}, expect: allow}
