id: storage-not-smaller
doc: storage.size is not lowered below what the volumes have.
resource: etcds
expression: |
  [?self.spec.?storage.?size].all(size, [?oldSelf.?status.?space.?volume].all(volume, [?oldSelf.spec.?storage.?size].all(before,
    !quantity(string(size)).isLessThan(quantity(string(volume))) || !quantity(string(size)).isLessThan(quantity(string(before))))))
message: >-
  A smaller storage.size is refused: volumes do not shrink, and the database may not fit on a new one. Keep the size, or begin a smaller Etcd with a snapshot. (storage-not-smaller)
reason: FieldValueForbidden
fieldPath: .spec.storage.size
layers: [crd, webhook, vap]
binds: everyone
