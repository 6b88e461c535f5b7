id: user-on-old-version
doc: Warns of users on an etcd version that lets only root read its status.
resource: etcds
action: warn
operations: [CREATE, UPDATE]
expression: |
  !self.spec.?etcd.?auth.?users.hasValue() || oldSelf != null && oldSelf.spec.?etcd == self.spec.?etcd
  || !has(self.spec.etcd.version) || !self.spec.etcd.version.matches('^v?3[.](5[.](2[89]|3[01])|6[.]([0-9]|1[01]))$')
message: >-
  This etcd version lets only root read the status of a member, which kube-apiserver and other clients need. Use at least etcd 3.5.32 or 3.6.12. (user-on-old-version)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
