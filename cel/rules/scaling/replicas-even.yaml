id: replicas-even
doc: Warns when an Etcd gets an even number of members.
resource: etcds
path: spec
action: warn
subresources: ['', scale]
# quorate doctor provokes this warning to check that the webhook responds.
expression: |
  self.replicas % 2 == 1 || self.replicas == 0 || self.?replicas == oldSelf.?replicas
message: >-
  spec.replicas: an even number of members has the same failure tolerance as one member fewer: use an odd number (replicas-even)
messageExpression: |
  'spec.replicas: %d members have a failure tolerance of %d, the same as %d: use %d or %d (replicas-even)'.format([
    self.replicas, self.replicas / 2 - 1, self.replicas - 1, self.replicas - 1, self.replicas + 1])
reason: FieldValueInvalid
fieldPath: .replicas
layers: [webhook]
binds: everyone
