id: quota-fits-volume
doc: The database quota must not exceed spec.storage.size.
resource: etcds
path: spec
# A value that does not change is not judged, so that stored objects stay editable.
expression: |
  [?self.?etcd.?quota.or(self.?etcd.?quotaBackendBytes)].all(quota,
    quota in [?oldSelf.?etcd.?quota.or(oldSelf.?etcd.?quotaBackendBytes)]
      && !quantity(string(self.storage.size)).isLessThan(quantity(string(oldSelf.storage.size)))
    || !quantity(string(quota)).isGreaterThan(quantity(string(self.storage.size))))
message: >-
  A quota larger than spec.storage.size is refused: the disks of all members would fill up at once, and the quorum would be lost without an alarm. Raise spec.storage.size to four times the quota, or lower the quota. (quota-fits-volume)
reason: FieldValueInvalid
fieldPath: .etcd.quota
layers: [webhook, vap]
binds: everyone
