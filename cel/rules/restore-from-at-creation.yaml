id: restore-from-at-creation
doc: restoreFrom can be set only when the Etcd is created, and changed only until its cluster has formed.
resource: etcds
expression: |
  !self.spec.?etcd.?restoreFrom.hasValue()
  || oldSelf.spec.?etcd.?restoreFrom.hasValue()
    && (!oldSelf.?status.?clusterID.hasValue() || self.spec.etcd.restoreFrom == oldSelf.spec.etcd.restoreFrom)
message: >-
  Setting restoreFrom on an existing Etcd is refused: it would have no effect. Restore this Etcd with quorate restore etcd, or create a new Etcd. (restore-from-at-creation)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
