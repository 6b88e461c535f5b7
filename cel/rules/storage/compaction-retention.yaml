id: compaction-retention
doc: spec.etcd.autoCompaction.retention must have the format that its mode requires.
resource: etcds
path: spec.etcd.autoCompaction
expression: |
  !has(self.retention) ? self.mode == 'Never'
  : self.mode == 'Periodic' && self.retention.matches('^[1-9][0-9]{0,5}[smh]$')
    || self.mode == 'Revision' && self.retention.matches('^[1-9][0-9]*$')
message: >-
  This retention is refused: it does not match the compaction mode. Use a duration such as 30m or 1h for mode Periodic, a number of revisions for mode Revision, and no retention for mode Never. (compaction-retention)
reason: FieldValueInvalid
fieldPath: .retention
layers: [crd, webhook, vap]
binds: everyone
