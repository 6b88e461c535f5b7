id: recovery-needs-lost-quorum
doc: An EtcdOperation of kind recover-quorum cannot be created while the Etcd has quorum.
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
  Recovering quorum is refused: the Etcd has quorum, and replaces lost members automatically. To roll back to a snapshot, use kind restore. (recovery-needs-lost-quorum)
reason: FieldValueForbidden
fieldPath: .spec.kind
layers: [webhook]
binds: everyone
