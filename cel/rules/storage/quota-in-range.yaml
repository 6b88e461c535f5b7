id: quota-in-range
doc: spec.etcd.quota must be between 64Mi and 16Gi, and cannot be set together with quotaBackendBytes.
resource: etcds
path: spec.etcd
expression: |
  !has(self.quota) || !has(self.quotaBackendBytes)
    && !quantity(string(self.quota)).isLessThan(quantity('64Mi'))
    && !quantity(string(self.quota)).isGreaterThan(quantity('16Gi'))
message: >-
  This quota is refused: it must be between 64Mi and 16Gi, and cannot be set together with quotaBackendBytes. Set only quota, for example to 4Gi. (quota-in-range)
reason: FieldValueInvalid
fieldPath: .quota
layers: [crd, webhook, vap]
binds: everyone
