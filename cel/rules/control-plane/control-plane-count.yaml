id: control-plane-count
doc: spec.controlPlane.count must be 1, 3 or 5.
resource: talosclusters
path: spec.controlPlane
expression: |
  self.count in [1, 3, 5]
message: >-
  This control plane count is refused: 2 or 4 etcd members tolerate no more failures than 1 or 3, and a cluster of 2 needs both members for quorum. Choose 1, 3 or 5. (control-plane-count)
messageExpression: |
  'A control plane count of %d is refused: an even number of etcd members tolerates no more failures than one member fewer, and a cluster of 2 needs both for quorum. Choose 1, 3 or 5. (control-plane-count)'.format([self.count])
reason: FieldValueInvalid
fieldPath: .count
layers: [crd, webhook, vap]
binds: everyone
