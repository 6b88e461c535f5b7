id: client-certificates-now-required
doc: Warns when an Etcd begins to require client certificates.
resource: etcds
action: warn
operations: [UPDATE]
expression: |
  oldSelf.spec.?etcd.?clientCertificates != optional.of('Ignored') || self.spec.?etcd.?clientCertificates == optional.of('Ignored')
message: >-
  Requiring client certificates locks out every client that has none, even if it has a password. (client-certificates-now-required)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
