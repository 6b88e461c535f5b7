id: auth-locks-out-clients
doc: Warns when authentication is turned on for an existing Etcd.
resource: etcds
action: warn
operations: [UPDATE]
expression: |
  !self.spec.?etcd.?auth.hasValue() || self.spec.etcd.auth.?disabled.orValue(false)
  || oldSelf.spec.?etcd.?auth.hasValue() && !oldSelf.spec.etcd.auth.?disabled.orValue(false)
message: >-
  Turning on authentication locks out every client that does not log in as a user. To prepare clients first, set auth.disabled to true: Quorate then only writes the Secrets of auth.users. (auth-locks-out-clients)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
