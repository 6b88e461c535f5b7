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
# The Service has only the client port.
expression: |
  variables.mayBeOpen
  || !(variables.admitsAnyClient[0] && variables.exposesService)
    && (has(self.spec.networkPolicy) || !has(oldSelf.spec.networkPolicy)
      || !variables.admitsAnyClient[0] && variables.protocols[0].hasPeerTLS)
message: >-
  This change of spec.service or spec.networkPolicy is refused: the Etcd is open, so more callers could read and overwrite every key.
  Set spec.etcd.tls to {}. To accept that, set spec.etcd.insecure to true. (open-etcd-exposed)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: everyone
