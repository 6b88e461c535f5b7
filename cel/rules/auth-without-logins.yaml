id: auth-without-logins
doc: Warns when authentication has neither a root password nor users.
resource: etcds
path: spec.etcd
action: warn
expression: |
  !has(self.auth) || has(self.auth.rootPasswordSecretRef) || has(self.auth.users) && size(self.auth.users) > 0
message: >-
  spec.etcd.auth has neither users nor a root password. The certificate in NAME-client-tls names no user, so etcd denies its clients access. Add them to auth.users. (auth-without-logins)
reason: FieldValueInvalid
fieldPath: .auth
layers: [webhook]
binds: everyone
