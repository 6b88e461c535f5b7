id: tls-secret-kept
doc: The Secrets with an Etcd's CAs and with its members' certificates cannot be deleted or overwritten.
resource: v1/secrets
operations: [UPDATE, DELETE]
# The manual replaces the other Secrets by deleting them. A copy for a client has no owner.
expression: |
  !oldSelf.metadata.?ownerReferences.orValue([]).exists(owner,
    owner.kind == 'Etcd'
    && ['client-ca', 'peer-ca', 'server', 'peer', 'root'].exists(role, oldSelf.metadata.name == owner.name + '-quorate-' + role))
  || request.operation == 'UPDATE' && self.?data == oldSelf.?data && self.?immutable == oldSelf.?immutable
message: >-
  Deleting this Secret, changing its data or making it immutable is refused: the members of its Etcd could stop trusting each other
  and their clients. To replace the certificates, annotate the Secret of their CA with quorate.dev/rotate=now. (tls-secret-kept)
reason: FieldValueForbidden
fieldPath: .data
# The webhook must never be sent a private key.
layers: [vap]
binds: all-but-controller
