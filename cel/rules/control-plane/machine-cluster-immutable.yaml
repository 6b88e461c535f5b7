id: machine-cluster-immutable
doc: spec.clusterRef of a TalosMachine is immutable.
resource: talosmachines
path: spec
expression: |
  self.clusterRef.name == oldSelf.clusterRef.name
message: >-
  Moving a machine to another cluster is refused: its etcd member and its credentials belong to the current cluster. Delete this TalosMachine and create one in the other cluster. (machine-cluster-immutable)
reason: FieldValueForbidden
fieldPath: .clusterRef
layers: [crd, webhook, vap]
binds: everyone
