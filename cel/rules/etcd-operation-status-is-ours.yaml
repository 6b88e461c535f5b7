id: etcd-operation-status-is-ours
doc: Only the controller can write status.phase of an EtcdOperation.
resource: etcdoperations
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?phase == oldSelf.?status.?phase
message: >-
  Writing status.phase is refused: a finished operation could run again. Create a new operation, or delete this one if it must not run. (etcd-operation-status-is-ours)
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
