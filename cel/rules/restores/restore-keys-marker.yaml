id: restore-keys-marker
doc: An EtcdOperation of kind restore-keys excludes no member. spec.without may only have the entry that makes the managers of 0.2 and 0.3 refuse it.
resource: etcdoperations
path: spec
expression: |
  self.kind != 'restore-keys' || self.?without.orValue([]) in [[], ['restore-keys needs a newer Quorate']]
message: >-
  This operation is refused: kind restore-keys writes to the running cluster, and cannot exclude a member. Remove spec.without. (restore-keys-marker)
reason: FieldValueInvalid
fieldPath: .without
layers: [crd, webhook, vap]
binds: everyone
