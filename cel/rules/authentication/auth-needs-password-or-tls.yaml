id: auth-needs-password-or-tls
doc: spec.etcd.auth needs a root password unless the Etcd verifies client certificates.
resource: etcds
path: spec.etcd
# For a spec that names no TLS, logins-need-client-tls decides.
expression: |
  !has(self.auth) || has(self.auth.rootPasswordSecretRef)
  || (has(self.clientTLS) || (has(self.tls) ? self.tls.?clients.orValue(true) : !has(self.peerTLS)))
    && (!has(self.clientCertificates) || self.clientCertificates != 'Ignored')
message: >-
  spec.etcd.auth without rootPasswordSecretRef is refused: this Etcd verifies no client certificates, so nobody could log in as root. Set rootPasswordSecretRef, or set tls and leave clientCertificates at Required. (auth-needs-password-or-tls)
reason: FieldValueInvalid
fieldPath: .auth
layers: [crd, webhook, vap]
binds: everyone
