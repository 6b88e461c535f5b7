id: pod-stays-selected
doc: The pod of an ExternalEtcd's member keeps the labels by which its StatefulSet selects it.
resource: v1/pods
protects: [externaletcds]
operations: [UPDATE]
variables:
- name: selectingKeys
  expression: |
    ['statefulset.kubernetes.io/pod-name']
    + live.statefulSet.?spec.?selector.?matchLabels.orValue({}).map(key, key)
    + live.statefulSet.?spec.?selector.?matchExpressions.orValue([]).map(e, e.key)
expression: |
  !cluster.isGuarded || variables.selectingKeys.all(key, self.metadata.?labels[?key] == oldSelf.metadata.?labels[?key])
message: >-
  Changing a label by which the StatefulSet selects this pod is refused: the other etcd members could no longer find it, and it would
  no longer be protected. To go ahead anyway, annotate the pod with quorate.dev/skip-protection=true. (pod-stays-selected)
reason: FieldValueForbidden
fieldPath: .metadata.labels
layers: [webhook]
binds: all-but-controller
