id: smaller-storage-fits
doc: Volumes can shrink only if the quota is at most 40% of the new size, and the database is at most 90% of the quota.
resource: etcds
operations: [UPDATE]
variables:
- name: size
  expression: quantity(string(self.spec.storage.size)).asApproximateFloat()
# The default quota of an existing cluster never falls.
- name: quota
  expression: |
    quantity(string(self.spec.?etcd.?quota.or(self.spec.?etcd.?quotaBackendBytes).orValue(oldSelf.status.space.quota)))
      .asApproximateFloat()
- name: shrinksVolumes
  expression: |
    variables.size < quantity(string(oldSelf.spec.storage.size)).asApproximateFloat()
    && variables.size < quantity(string(oldSelf.status.space.volume)).asApproximateFloat()
- name: quotaFitsVolume
  expression: variables.quota * 2.5 <= variables.size
- name: databaseFitsQuota
  expression: '[?oldSelf.status.space.?size].all(database, quantity(string(database)).asApproximateFloat() <= variables.quota * 0.9)'
expression: |
  self.spec.?storage.?onResize != optional.of('Replace')
  || !oldSelf.?status.?space.?volume.hasValue() || !has(oldSelf.status.space.quota)
  || !variables.shrinksVolumes
  || variables.quotaFitsVolume && variables.databaseFitsQuota
message: >-
  Reducing storage.size is refused: the database and its quota would not fit. The quota can be at most 40% of the new size, and the
  database at most 90% of the quota. status.space has both. Lower spec.etcd.quota in the same change, or choose a larger size.
  (smaller-storage-fits)
reason: FieldValueForbidden
fieldPath: .spec.storage.size
layers: [webhook, vap]
binds: everyone
