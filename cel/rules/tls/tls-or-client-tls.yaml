id: tls-or-client-tls
doc: spec.etcd.tls cannot be set together with clientTLS, unless tls.clients is false.
resource: etcds
path: spec.etcd
expression: |
  !(has(self.tls) && self.tls.?clients.orValue(true) && has(self.clientTLS))
message: >-
  Setting both tls and clientTLS is refused: the client port has one certificate. Use tls to let Quorate issue it, or clientTLS for your
  own.
  To let Quorate issue only the peer certificate, set tls.clients to false. (tls-or-client-tls)
reason: FieldValueForbidden
fieldPath: .tls
layers: [crd, webhook, vap]
binds: everyone
