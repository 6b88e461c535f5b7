id: ports-distinct
doc: clientPort, peerPort and the agent's port 8081 must all be different.
resource: etcds
path: spec.etcd
# A value that does not change is not judged, so that stored objects stay editable.
expression: |
  self.?clientPort == oldSelf.?clientPort && self.?peerPort == oldSelf.?peerPort
  || [?self.?clientPort].all(client, [?self.?peerPort].all(peer, client != peer && !(8081 in [client, peer])))
message: >-
  These ports are refused: etcd could not listen on them. clientPort and peerPort must differ from each other, and from 8081, which the agent uses. (ports-distinct)
reason: FieldValueInvalid
fieldPath: .clientPort
layers: [webhook, vap]
binds: everyone
