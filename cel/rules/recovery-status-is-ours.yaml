id: recovery-status-is-ours
doc: What an Etcd's status says of recoveries and snapshots is written by the controller alone.
resource: etcds
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?recovery == oldSelf.?status.?recovery
  && self.?status.?lineage == oldSelf.?status.?lineage
  && self.?status.?disks == oldSelf.?status.?disks
  && self.?status.?snapshotRequest == oldSelf.?status.?snapshotRequest
message: >-
  Writing recovery, lineage, disks or snapshotRequest is refused: the controller alone records them. Create or delete an EtcdOperation instead. (recovery-status-is-ours)
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
