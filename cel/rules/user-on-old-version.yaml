id: user-on-old-version
doc: Warns of users on an etcd version that lets only root read its status.
resource: etcds
path: spec.etcd
action: warn
expression: |
  !self.?auth.?users.hasValue() || !has(self.version) || !self.version.matches('^v?3[.](5[.](2[89]|3[01])|6[.]([0-9]|1[01]))$')
message: >-
  This etcd version lets only root read the status of a member, which kube-apiserver and other clients need. Use at least etcd 3.5.32 or 3.6.12. (user-on-old-version)
reason: FieldValueInvalid
fieldPath: .version
layers: [webhook]
binds: everyone
