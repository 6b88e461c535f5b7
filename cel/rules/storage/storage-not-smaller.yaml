id: storage-not-smaller
doc: spec.storage.size cannot be reduced below the size of the existing PVCs, unless the members can be replaced.
resource: etcds
expression: |
  self.spec.?storage.?onResize.hasValue() && self.spec.storage.onResize == 'Replace' && self.spec.replicas >= 3
  || [?self.spec.?storage.?size].all(size, [?oldSelf.?status.?space.?volume].all(volume, [?oldSelf.spec.?storage.?size].all(before,
    !quantity(string(size)).isLessThan(quantity(string(volume))) || !quantity(string(size)).isLessThan(quantity(string(before))))))
message: >-
  Reducing storage.size is refused: PVCs cannot shrink. To give the members smaller volumes one at a time, set storage.onResize to
  Replace, which needs at least three members. (storage-not-smaller)
reason: FieldValueForbidden
fieldPath: .spec.storage.size
layers: [crd, webhook, vap]
binds: everyone
