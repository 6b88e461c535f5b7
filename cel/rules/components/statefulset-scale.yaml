id: statefulset-scale
doc: An Etcd's StatefulSet cannot be scaled directly.
resource: apps/v1/statefulsets
operations: [UPDATE]
subresources: [scale]
# A Scale has no annotations, so the match condition for skip-protection cannot see the StatefulSet's.
expression: |
  self.spec.replicas == oldSelf.spec.replicas
  || 'true' in [?oldSelf.metadata.?annotations[?'quorate.dev/skip-protection']]
message: >-
  Scaling the StatefulSet of an Etcd is refused: pods would stop or start while etcd's membership stays the same, which can cause a loss of quorum. Change spec.replicas of the Etcd instead. (statefulset-scale)
messageExpression: |
  'Scaling the StatefulSet of an Etcd is refused: pods would stop or start while etcd\'s membership stays the same, which can cause a loss of quorum. Change spec.replicas of the Etcd instead: kubectl scale -n %s etcd/%s --replicas=%d (statefulset-scale)'.format([
    oldSelf.metadata.namespace, oldSelf.metadata.name, self.spec.replicas])
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [webhook]
binds: all-but-controller
