id: restore-keys-source
doc: spec.restoreKeys must select one source, which is a snapshot, a target in a backup, or a revision of the running cluster.
resource: etcdoperations
path: spec.restoreKeys
expression: |
  has(self.target)
  ? !has(self.snapshot)
    && [has(self.target.time), has(self.target.revision), self.target.?latest.orValue(false) == true].exists_one(isSet, isSet)
    && (has(self.backupRef) || has(self.target.revision) && !has(self.target.baseSnapshot))
  : has(self.snapshot) && has(self.backupRef)
message: >-
  This source of keys is refused: it is incomplete or ambiguous. Set backupRef with either snapshot or a target that has one of time, revision and latest, or set only target.revision to read from the running cluster. (restore-keys-source)
reason: FieldValueInvalid
fieldPath: .target
layers: [crd, webhook, vap]
binds: everyone
