id: peer-tls-kept
doc: After the cluster has formed, TLS between members cannot be turned off.
resource: etcds
expression: |
  // The new spec asks for it, or names no TLS. The old one did the same.
  self.spec.?etcd.?peerTLS.hasValue()
  || (self.spec.?etcd.?tls.hasValue() ? self.spec.etcd.tls.?peers.orValue(true) : !self.spec.?etcd.?clientTLS.hasValue())
  || !oldSelf.spec.?etcd.?peerTLS.hasValue()
    && (oldSelf.spec.?etcd.?tls.hasValue() ? !oldSelf.spec.etcd.tls.?peers.orValue(true) : oldSelf.spec.?etcd.?clientTLS.hasValue())
  || !oldSelf.?status.?clusterID.hasValue()
  // The members do not use it. Earlier releases did not record that, and gave a spec that names no TLS none.
  || (has(oldSelf.status.peerTLS) ? oldSelf.status.peerTLS in ['Disabled', 'Preparing']
    : !oldSelf.spec.?etcd.?peerTLS.hasValue() && !oldSelf.spec.?etcd.?tls.hasValue())
message: >-
  Turning off TLS between members is refused: the members could not reach each other. Set peerTLS, or set tls without peers: false. To use
  clientTLS beside Quorate's peer certificate, set tls.clients to false. (peer-tls-kept)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
