id: keep-limit
doc: With spec.keep, an EtcdBackup or an ExternalEtcdBackup retains at most 400 snapshots.
resources: [etcdbackups, externaletcdbackups]
path: spec
# The status lists 500, including safety snapshots and those of a recording.
expression: |
  !has(self.keep) ||
  self.retention + self.keep.?daily.orValue(0) + self.keep.?weekly.orValue(0) + self.keep.?monthly.orValue(0) <= 400
message: >-
  Retaining more than 400 snapshots with spec.keep is refused: the status could not list the oldest ones for a restore. Lower spec.retention or the numbers in spec.keep. (keep-limit)
reason: FieldValueInvalid
fieldPath: .keep
layers: [crd, webhook, vap]
binds: everyone
