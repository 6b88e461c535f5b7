id: compaction-retention
doc: The retention of autoCompaction has the form of its mode.
resource: etcds
path: spec.etcd.autoCompaction
expression: |
  !has(self.retention) ? self.mode == 'Never'
  : self.mode == 'Periodic' && self.retention.matches('^[1-9][0-9]{0,5}[smh]$')
    || self.mode == 'Revision' && self.retention.matches('^[1-9][0-9]*$')
message: >-
  This retention is refused: etcd would read it as something else. Give Periodic a time such as 30m or 1h, Revision a number, and Never none. (compaction-retention)
reason: FieldValueInvalid
fieldPath: .retention
layers: [crd, webhook, vap]
binds: everyone
