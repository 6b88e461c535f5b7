id: storage-not-smaller
doc: spec.storage.size cannot be reduced below the size of the existing PVCs.
resource: etcds
expression: |
  [?self.spec.?storage.?size].all(size, [?oldSelf.?status.?space.?volume].all(volume, [?oldSelf.spec.?storage.?size].all(before,
    !quantity(string(size)).isLessThan(quantity(string(volume))) || !quantity(string(size)).isLessThan(quantity(string(before))))))
message: >-
  Reducing storage.size is refused: PVCs cannot shrink, and the database may not fit on a smaller volume. Keep the current size, or create a smaller Etcd that joins this cluster through bootstrapWithExistingCluster. (storage-not-smaller)
reason: FieldValueForbidden
fieldPath: .spec.storage.size
layers: [crd, webhook, vap]
binds: everyone
