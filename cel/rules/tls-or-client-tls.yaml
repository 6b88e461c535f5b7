id: tls-or-client-tls
doc: spec.etcd.tls cannot be set together with clientTLS.
resource: etcds
path: spec.etcd
expression: |
  !(has(self.tls) && has(self.clientTLS))
message: >-
  Setting both tls and clientTLS is refused: the client port has one certificate. Use tls to let Quorate issue it, or clientTLS for your own. (tls-or-client-tls)
reason: FieldValueForbidden
fieldPath: .tls
layers: [crd, webhook, vap]
binds: everyone
