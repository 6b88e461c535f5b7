id: etcd-operation-status-is-ours
doc: An EtcdOperation's phase is written by the controller alone.
resource: etcdoperations
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?phase == oldSelf.?status.?phase
message: >-
  Writing the phase is refused: an operation that has ended would run again. Create a new operation, or delete one that must not run. (etcd-operation-status-is-ours)
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
