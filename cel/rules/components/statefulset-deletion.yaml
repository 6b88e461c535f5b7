id: statefulset-deletion
doc: An Etcd's StatefulSet cannot be deleted together with its pods.
resource: apps/v1/statefulsets
operations: [DELETE]
expression: |
  !oldSelf.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
  || oldSelf.spec.replicas == 0
  || request.?options.?propagationPolicy == optional.of('Orphan')
message: >-
  Deleting the StatefulSet of an Etcd is refused: all members would stop at once. To stop them, set spec.replicas of the Etcd to 0. To remove them, delete the Etcd. (statefulset-deletion)
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook, vap]
binds: all-but-controller
