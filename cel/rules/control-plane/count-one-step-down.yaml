id: count-one-step-down
doc: spec.controlPlane.count can be lowered by only one step at a time, from 5 to 3 or from 3 to 1.
resource: talosclusters
path: spec.controlPlane
expression: |
  oldSelf.count - self.count <= 2
message: >-
  Lowering the control plane count by more than one step is refused: the cluster must have quorum after each step. Lower it from 5 to 3, delete two machines, then lower it to 1. (count-one-step-down)
messageExpression: |
  'Lowering the control plane count from %d to %d in one step is refused: the cluster must have quorum after each step. Lower it from 5 to 3, delete two machines, then lower it to 1. (count-one-step-down)'.format([oldSelf.count, self.count])
reason: FieldValueForbidden
fieldPath: .count
layers: [crd, webhook, vap]
binds: everyone
