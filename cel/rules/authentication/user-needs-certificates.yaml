id: user-needs-certificates
doc: A user that logs in with a certificate needs an Etcd that verifies client certificates.
resource: etcds
path: spec.etcd
# For a spec that names no TLS, logins-need-client-tls decides.
expression: |
  !self.?auth.?users.hasValue() || self.auth.users.all(u, u.login == 'Password')
  || (has(self.clientTLS) || (has(self.tls) ? self.tls.?clients.orValue(true) : !has(self.peerTLS)))
    && (!has(self.clientCertificates) || self.clientCertificates != 'Ignored')
message: >-
  A user with login Certificate is refused: this Etcd verifies no client certificates, so the user could not log in. Set login to Password, or set tls and leave clientCertificates at Required. (user-needs-certificates)
reason: FieldValueInvalid
fieldPath: .auth
layers: [crd, webhook, vap]
binds: everyone
