id: no-tls
doc: Warns when an Etcd is created without TLS for its clients.
resource: etcds
action: warn
operations: [CREATE]
expression: |
  self.spec.?etcd.?tls.hasValue() || self.spec.?etcd.?clientTLS.hasValue()
message: >-
  This Etcd does not encrypt its traffic. To let Quorate issue certificates, set spec.etcd.tls to {}. TLS between members cannot be added later. (no-tls)
reason: FieldValueRequired
fieldPath: .spec
layers: [webhook]
binds: everyone
