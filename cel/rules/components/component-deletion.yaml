id: component-deletion
doc: An Etcd's Services, ConfigMap and PodDisruptionBudget can be deleted only by deleting the Etcd.
resources: [v1/services, v1/configmaps, policy/v1/poddisruptionbudgets]
operations: [DELETE]
expression: |
  !oldSelf.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
message: >-
  Deleting this object is refused: its Etcd needs it. Delete the Etcd instead. (component-deletion)
messageExpression: |
  'Deleting %s %s is refused: until the controller recreates it, %s. It is deleted together with its Etcd. (component-deletion)'.format([
    oldSelf.kind, oldSelf.metadata.name,
    oldSelf.kind == 'Service' ? 'members or clients could not reach etcd'
    : oldSelf.kind == 'ConfigMap' ? 'no etcd member could start'
    : 'evictions could cause a loss of quorum'])
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook, vap]
binds: all-but-controller
