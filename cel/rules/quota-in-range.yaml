id: quota-in-range
doc: The quota is given once, and is one that etcd can work with.
resource: etcds
path: spec.etcd
expression: |
  !has(self.quota) || !has(self.quotaBackendBytes)
    && !quantity(string(self.quota)).isLessThan(quantity('64Mi'))
    && !quantity(string(self.quota)).isGreaterThan(quantity('16Gi'))
message: >-
  This quota is refused: it must be between 64Mi and 16Gi, and quotaBackendBytes must not be set beside it. Set only quota, such as 4Gi. (quota-in-range)
reason: FieldValueInvalid
fieldPath: .quota
layers: [crd, webhook, vap]
binds: everyone
