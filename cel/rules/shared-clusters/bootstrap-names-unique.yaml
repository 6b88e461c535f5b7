id: bootstrap-names-unique
doc: Member names in bootstrapWithExistingCluster.members must be unique.
resource: etcds
path: spec.etcd.bootstrapWithExistingCluster
expression: |
  self.members.all(m, self.members.exists_one(n, n.name == m.name))
message: >-
  Listing a bootstrap member twice is refused: members are identified by name when they are removed. List each member once, with all of its peer URLs. (bootstrap-names-unique)
# Not FieldValueDuplicate: the API server prints that one without the message.
reason: FieldValueInvalid
fieldPath: .members
layers: [crd, webhook, vap]
binds: everyone
