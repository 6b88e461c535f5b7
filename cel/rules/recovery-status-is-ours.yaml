id: recovery-status-is-ours
doc: What an Etcd's status says of recoveries, snapshots and upkeep is written by the controller alone.
resource: etcds
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?recovery == oldSelf.?status.?recovery
  && self.?status.?lineage == oldSelf.?status.?lineage
  && self.?status.?disks == oldSelf.?status.?disks
  && self.?status.?snapshotRequest == oldSelf.?status.?snapshotRequest
  && self.?status.?downgrade == oldSelf.?status.?downgrade
  && self.?status.?autoCompaction == oldSelf.?status.?autoCompaction
message: >-
  Writing recovery, lineage, disks, snapshotRequest, downgrade or autoCompaction is refused: the controller alone records them. Change spec, or create or delete an EtcdOperation. (recovery-status-is-ours)
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
