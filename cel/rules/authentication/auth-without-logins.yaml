id: auth-without-logins
doc: Warns when authentication has neither a root password nor users.
resource: etcds
action: warn
operations: [CREATE, UPDATE]
expression: |
  !self.spec.?etcd.?auth.hasValue() || oldSelf != null && oldSelf.spec.?etcd.?auth == self.spec.?etcd.?auth
  || has(self.spec.etcd.auth.rootPasswordSecretRef) || has(self.spec.etcd.auth.users) && size(self.spec.etcd.auth.users) > 0
message: >-
  spec.etcd.auth has neither users nor a root password. The certificate in NAME-client-tls names no user, so etcd denies its clients access. Add them to auth.users. (auth-without-logins)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
