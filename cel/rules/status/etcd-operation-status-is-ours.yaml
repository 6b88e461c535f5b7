id: etcd-operation-status-is-ours
doc: Only the controller can write status.phase and status.resolvedTarget of an EtcdOperation.
resource: etcdoperations
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?phase == oldSelf.?status.?phase
  && self.?status.?resolvedTarget == oldSelf.?status.?resolvedTarget
message: >-
  Writing status.phase or status.resolvedTarget is refused: a finished operation could run again, or restore another state. Create a new operation, or delete this one if it must not run. (etcd-operation-status-is-ours)
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
