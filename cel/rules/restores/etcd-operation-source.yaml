id: etcd-operation-source
doc: spec.restore must set either snapshot, or a target with exactly one of time, revision and latest.
resource: etcdoperations
path: spec.restore
expression: |
  has(self.target)
    ? !has(self.snapshot) && [has(self.target.time), has(self.target.revision), has(self.target.latest) && self.target.latest].exists_one(set, set)
    : has(self.snapshot)
message: >-
  This restore is refused: spec.restore must select exactly one state. Set either snapshot, or target with one of time, revision and latest. To start from a certain snapshot, set target.baseSnapshot. (etcd-operation-source)
reason: FieldValueInvalid
fieldPath: .target
layers: [crd, webhook, vap]
binds: everyone
