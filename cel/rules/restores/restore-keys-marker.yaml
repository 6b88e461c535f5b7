id: restore-keys-marker
doc: An EtcdOperation of kind restore-keys must have the entry in spec.without that makes older managers refuse it.
resource: etcdoperations
path: spec
expression: |
  self.kind != 'restore-keys' || self.?without.orValue([]) == ['restore-keys needs a newer Quorate']
message: >-
  This operation is refused: a manager that does not know kind restore-keys would run it as a quorum recovery. Set spec.without to ["restore-keys needs a newer Quorate"], which makes such a manager refuse it. (restore-keys-marker)
reason: FieldValueInvalid
fieldPath: .without
layers: [crd, webhook, vap]
binds: everyone
