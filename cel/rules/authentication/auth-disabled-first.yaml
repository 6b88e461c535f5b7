id: auth-disabled-first
doc: spec.etcd.auth cannot be removed while authentication is enabled.
resource: etcds
expression: |
  !oldSelf.spec.?etcd.?auth.hasValue() || self.spec.?etcd.?auth.hasValue() || !oldSelf.?status.?authenticationEnabled.orValue(false)
message: >-
  Removing spec.etcd.auth is refused: authentication is enabled, and Quorate would lose its access. To turn authentication off, set auth.disabled to true and wait for condition Ready first. (auth-disabled-first)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
