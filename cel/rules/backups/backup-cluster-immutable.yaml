id: backup-cluster-immutable
doc: spec.clusterRef of a TalosEtcdBackup is immutable.
resource: talosetcdbackups
path: spec
expression: |
  self.clusterRef.name == oldSelf.clusterRef.name
message: >-
  Changing spec.clusterRef of a backup is refused: snapshots of two clusters would be stored under the same name. Create a separate TalosEtcdBackup for the other cluster. (backup-cluster-immutable)
reason: FieldValueForbidden
fieldPath: .clusterRef
layers: [crd, webhook, vap]
binds: everyone
