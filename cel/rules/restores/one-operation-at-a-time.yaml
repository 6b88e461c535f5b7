id: one-operation-at-a-time
doc: A TalosOperation cannot be created while another one on the same cluster is not completed.
resource: talosoperations
operations: [CREATE]
live:
  operations:
    resource: talosoperations
expression: |
  !live.operations.exists(o, o.spec.clusterRef.name == self.spec.clusterRef.name
    && o.?status.?phase != optional.of('Completed'))
message: >-
  A second operation is refused while another operation on this cluster has not completed. Wait until its phase is Completed, or delete it if it must not run. (one-operation-at-a-time)
messageExpression: |
  'A second operation on cluster %s is refused: operation %s has not completed. Wait until its phase is Completed, or delete it if it must not run. (one-operation-at-a-time)'.format([
    self.spec.clusterRef.name,
    live.operations.filter(o, o.spec.clusterRef.name == self.spec.clusterRef.name
      && o.?status.?phase != optional.of('Completed'))[0].metadata.name])
reason: FieldValueForbidden
fieldPath: .spec.clusterRef
layers: [webhook]
binds: all-but-controller
