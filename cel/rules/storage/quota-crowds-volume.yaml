id: quota-crowds-volume
doc: Warns when the database quota is more than 40% of spec.storage.size.
resource: etcds
path: spec
action: warn
expression: |
  [?self.?etcd.?quota.or(self.?etcd.?quotaBackendBytes)].all(quota,
    quota in [?oldSelf.?etcd.?quota.or(oldSelf.?etcd.?quotaBackendBytes)]
      && !quantity(string(self.storage.size)).isLessThan(quantity(string(oldSelf.storage.size)))
    || quantity(string(quota)).asApproximateFloat() * 2.5 <= quantity(string(self.storage.size)).asApproximateFloat())
message: >-
  spec.etcd.quota: above 40% of spec.storage.size, a full database may not leave room to defragment or restore it. Raise spec.storage.size to four times the quota. (quota-crowds-volume)
reason: FieldValueInvalid
fieldPath: .etcd.quota
layers: [webhook]
binds: everyone
