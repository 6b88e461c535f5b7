id: peer-tls-issuer-immutable
doc: Members that use your own peer certificate can change to Quorate's only if they trust its CA.
resource: etcds
expression: |
  !oldSelf.spec.?etcd.?peerTLS.hasValue() || self.spec.?etcd.?peerTLS.hasValue() || !oldSelf.?status.?clusterID.hasValue()
  // No member relies on the certificate yet, or peer-tls-kept decides.
  || has(oldSelf.status.peerTLS) && oldSelf.status.peerTLS in ['Disabled', 'Preparing']
  || (self.spec.?etcd.?tls.hasValue() ? !self.spec.etcd.tls.?peers.orValue(true) : self.spec.?etcd.?clientTLS.hasValue())
  || has(oldSelf.status.trustedManagedCAs) && 'peer' in oldSelf.status.trustedManagedCAs
message: >-
  Removing peerTLS is refused: Quorate would issue the peer certificate, but the running members do not trust its CA. Keep peerTLS.
  (peer-tls-issuer-immutable)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
