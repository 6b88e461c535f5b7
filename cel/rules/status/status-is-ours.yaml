id: status-is-ours
doc: Only the controller can write the status of an Etcd, an ExternalEtcd or a backup.
resources: [etcds, etcdbackups, externaletcds, externaletcdbackups, talosetcdbackups]
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status == oldSelf.?status
message: >-
  Writing the status is refused: admission, repairs and restores rely on it, so only the controller can write it.
  Change the spec instead, and the controller will update the status. (status-is-ours)
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
