id: peers-authenticated
doc: An Etcd can be without TLS between members only with spec.etcd.insecure, unless it is so already.
resource: etcds
operations: [CREATE, UPDATE]
expression: |
  variables.hasPeerTLS[0] || variables.mayBeOpen
  || oldSelf != null && !variables.hasPeerTLS[1]
  || oldSelf.?status.?peerTLS.hasValue() && oldSelf.status.peerTLS in ['Disabled', 'Preparing']
message: >-
  These settings are refused: without TLS between members, any pod could read and overwrite every key through the peer port. Set
  spec.etcd.peerTLS, or spec.etcd.tls without peers: false. To accept that, set spec.etcd.insecure to true. (peers-authenticated)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [webhook, vap]
binds: everyone
