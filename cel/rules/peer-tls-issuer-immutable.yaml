id: peer-tls-issuer-immutable
doc: After the cluster has formed, Quorate stops issuing the peer certificate only for peerTLS, and starts only if the members trust its CA.
resource: etcds
expression: |
  !oldSelf.?status.?clusterID.hasValue()
  || self.spec.?etcd.?peerTLS.hasValue()
  || (oldSelf.spec.?etcd.?tls.hasValue() && !has(oldSelf.spec.etcd.peerTLS) && oldSelf.spec.etcd.tls.?peers.orValue(true))
    == (self.spec.?etcd.?tls.hasValue() && self.spec.etcd.tls.?peers.orValue(true))
  || oldSelf.spec.?etcd.?peerTLS.hasValue()
    && has(oldSelf.status.trustedManagedCAs) && 'peer' in oldSelf.status.trustedManagedCAs
message: >-
  This change of spec.etcd.tls is refused: it would change how the members connect to each other. To add TLS to a cluster that has no peer TLS, set tls.peers to false. To stop using Quorate's peer certificate, set peerTLS in the same change. (peer-tls-issuer-immutable)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
