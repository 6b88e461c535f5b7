id: user-prefix-without-slash
doc: Warns when a key prefix of a user does not end with a slash.
resource: etcds
action: warn
operations: [CREATE, UPDATE]
expression: |
  !self.spec.?etcd.?auth.?users.hasValue() || oldSelf != null && oldSelf.spec.?etcd.?auth.?users == self.spec.?etcd.?auth.?users
  || self.spec.etcd.auth.users.all(u, u.keys.all(k, k.prefix.endsWith('/')))
message: >-
  A prefix in spec.etcd.auth.users does not end with a slash. A prefix such as /shop also grants access to /shop-admin/. (user-prefix-without-slash)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
