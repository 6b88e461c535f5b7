id: clients-switch-on-purpose
doc: The clients of an Etcd change their protocol only through a spec that names it.
resource: etcds
operations: [UPDATE]
expression: |
  self.spec.?etcd.?tls.hasValue() || (variables.protocols[0].issuesClientTLS
    // The default begins to apply when tls or peerTLS is removed, and ends when peerTLS is added.
    ? variables.protocols[1].issuesClientTLS || variables.protocols[1].hasOwnClientTLS
    : variables.protocols[0].hasOwnClientTLS || !variables.protocols[1].issuesClientTLS || oldSelf.spec.?etcd.?tls.hasValue())
message: >-
  This change is refused: it would switch the protocol of the client port, and lock out the clients. Say which one they use. For TLS,
  set spec.etcd.tls to {}. For plain HTTP, set spec.etcd.tls.clients to false. (clients-switch-on-purpose)
reason: FieldValueRequired
fieldPath: .spec.etcd.tls
layers: [webhook, vap]
binds: everyone
