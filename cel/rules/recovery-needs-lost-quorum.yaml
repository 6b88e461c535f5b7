id: recovery-needs-lost-quorum
doc: A quorum is recovered only where there is none.
resource: etcdoperations
operations: [CREATE]
live:
  etcd:
    resource: etcds
    name: self.spec.etcdRef.name
expression: |
  self.spec.kind != 'recover-quorum'
  || !live.etcd.?status.?conditions.orValue([]).exists(c, c.type == 'Quorate' && c.status == 'True')
message: >-
  Recovering the quorum is refused: the Etcd has one, and replaces lost members by itself. Use kind restore to go back to a snapshot. (recovery-needs-lost-quorum)
reason: FieldValueForbidden
fieldPath: .spec.kind
layers: [webhook]
binds: everyone
