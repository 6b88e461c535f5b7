id: storage-too-small
doc: spec.storage.size must be at least 128Mi.
resource: etcds
path: spec.storage
# A value that does not change is not judged, so that stored objects stay editable.
expression: |
  [?self.?size].all(size, size in [?oldSelf.?size] || !quantity(string(size)).isLessThan(quantity('128Mi')))
message: >-
  A storage.size below 128Mi is refused: etcd needs that much for an empty write-ahead log. Check the unit, and use at least 1Gi. (storage-too-small)
reason: FieldValueInvalid
fieldPath: .size
layers: [webhook, vap]
binds: everyone
