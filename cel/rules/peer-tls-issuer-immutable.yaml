id: peer-tls-issuer-immutable
doc: After the cluster has formed, Quorate cannot start or stop issuing the peer certificate.
resource: etcds
expression: |
  !oldSelf.?status.?clusterID.hasValue()
  || (oldSelf.spec.?etcd.?tls.hasValue() && !has(oldSelf.spec.etcd.peerTLS) && oldSelf.spec.etcd.tls.?peers.orValue(true))
    == (self.spec.?etcd.?tls.hasValue() && !has(self.spec.etcd.peerTLS) && self.spec.etcd.tls.?peers.orValue(true))
message: >-
  This change of spec.etcd.tls is refused: it would change how the members connect to each other. To add TLS to a cluster that has no peer TLS, set tls.peers to false. Otherwise, keep tls and peerTLS as they are. (peer-tls-issuer-immutable)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
