id: count-not-during-operation
doc: spec.controlPlane.count cannot be lowered while a TalosOperation on the cluster is not completed.
resource: talosclusters
operations: [UPDATE]
live:
  operations:
    resource: talosoperations
expression: |
  self.spec.controlPlane.count >= oldSelf.spec.controlPlane.count
  || !live.operations.exists(o, o.spec.clusterRef.name == request.name
    && o.?status.?phase != optional.of('Completed'))
message: >-
  Lowering the control plane count is refused while an operation on the cluster has not completed. Wait until its phase is Completed, then lower the count. (count-not-during-operation)
messageExpression: |
  'Lowering the control plane count from %d to %d is refused: operation %s has not completed. Wait until its phase is Completed, then lower the count. (count-not-during-operation)'.format([
    oldSelf.spec.controlPlane.count, self.spec.controlPlane.count,
    live.operations.filter(o, o.spec.clusterRef.name == request.name
      && o.?status.?phase != optional.of('Completed'))[0].metadata.name])
reason: FieldValueForbidden
fieldPath: .spec.controlPlane.count
layers: [webhook]
binds: all-but-controller
