id: open-etcd-exposed
doc: An open Etcd can be exposed further only with spec.etcd.insecure.
resource: etcds
operations: [UPDATE]
variables:
- name: exposesService
  expression: |
    self.spec.?service.?type.orValue('ClusterIP') != 'ClusterIP' && self.spec.?service.?type != oldSelf.spec.?service.?type
    || self.spec.?service.?type == optional.of('LoadBalancer') && size(self.spec.service.?loadBalancerSourceRanges.orValue([])) == 0
      && size(oldSelf.spec.?service.?loadBalancerSourceRanges.orValue([])) > 0
# The old spec counts, because the Service and the NetworkPolicy change at once, and the members only after their restart.
# Other rules refuse an update that opens a port.
- name: hasOpenClientPort
  expression: variables.admitsAnyClient[1]
- name: hasClosedPeerPort
  expression: variables.hasPeerTLS[1] && oldSelf.?status.?peerTLS.orValue('Enabled') == 'Enabled'
# The Service has only the client port.
expression: |
  variables.mayBeOpen
  || !(variables.hasOpenClientPort && variables.exposesService)
    && (has(self.spec.networkPolicy) || !has(oldSelf.spec.networkPolicy) || !variables.hasOpenClientPort && variables.hasClosedPeerPort)
message: >-
  This change of spec.service or spec.networkPolicy is refused: the Etcd is open, so more callers could read and overwrite every key.
  First set spec.etcd.tls to {}, and wait until the Etcd is Ready. To accept an open Etcd, set spec.etcd.insecure to true.
  (open-etcd-exposed)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: everyone
