id: replicas-over-seven
doc: Warns when an Etcd gets more than the seven members that etcd's documentation recommends.
resource: etcds
path: spec
action: warn
subresources: ['', scale]
expression: |
  self.replicas <= 7 || self.?replicas == oldSelf.?replicas
message: >-
  spec.replicas: each write waits for a majority of the members: use 7 or fewer (replicas-over-seven)
messageExpression: |
  'spec.replicas: with %d members each write waits for %d of them: use 7 or fewer (replicas-over-seven)'.format([
    self.replicas, self.replicas / 2 + 1])
reason: FieldValueInvalid
fieldPath: .replicas
layers: [webhook]
binds: everyone
