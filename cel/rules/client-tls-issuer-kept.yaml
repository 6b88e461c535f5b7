id: client-tls-issuer-kept
doc: After the cluster has formed, spec.etcd.tls and clientTLS cannot replace each other in one step.
resource: etcds
expression: |
  !oldSelf.?status.?clusterID.hasValue()
  || !(oldSelf.spec.?etcd.?tls.hasValue() && self.spec.?etcd.?clientTLS.hasValue() && !has(self.spec.etcd.tls)
    || oldSelf.spec.?etcd.?clientTLS.hasValue() && self.spec.?etcd.?tls.hasValue() && !has(self.spec.etcd.clientTLS))
message: >-
  Switching between tls and clientTLS is refused: the running members would not trust the new CA, and Quorate could not restart them safely. Turn client TLS off first, and wait for condition Ready. (client-tls-issuer-kept)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
