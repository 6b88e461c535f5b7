id: clients-switch-on-purpose
doc: The clients of an Etcd are switched to TLS only by a spec that names it.
resource: etcds
operations: [UPDATE]
expression: |
  self.spec.?etcd.?tls.hasValue() || !variables.protocols[0].issuesClientTLS
  || variables.protocols[1].issuesClientTLS || variables.protocols[1].hasOwnClientTLS
message: >-
  Removing spec.etcd.tls is refused: the members keep TLS between each other, so the Etcd would get the default, and lock out every
  client without a certificate. To switch the clients to TLS, set spec.etcd.tls to {}. (clients-switch-on-purpose)
reason: FieldValueRequired
fieldPath: .spec.etcd.tls
layers: [webhook, vap]
binds: everyone
