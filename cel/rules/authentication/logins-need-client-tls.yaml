id: logins-need-client-tls
doc: A login with a certificate needs an Etcd that has TLS for its clients.
resource: etcds
operations: [CREATE, UPDATE]
# For a spec that names TLS, auth-needs-password-or-tls and user-needs-certificates decide.
expression: |
  !self.spec.?etcd.?auth.hasValue() || oldSelf != null && oldSelf.spec.?etcd == self.spec.?etcd
  || variables.hasDefaultTLS || has(self.spec.etcd.tls) || has(self.spec.etcd.clientTLS) || has(self.spec.etcd.peerTLS)
  || has(self.spec.etcd.auth.rootPasswordSecretRef) && self.spec.etcd.auth.?users.orValue([]).all(u, u.login == 'Password')
message: >-
  spec.etcd.auth is refused: this Etcd has no TLS, so nobody could log in with a certificate. Set spec.etcd.tls to {}, or set
  rootPasswordSecretRef and give every user the login Password. (logins-need-client-tls)
reason: FieldValueInvalid
fieldPath: .spec.etcd.auth
layers: [webhook, vap]
binds: everyone
