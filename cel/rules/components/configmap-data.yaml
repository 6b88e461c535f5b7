id: configmap-data
doc: Only the controller can change the ConfigMap that configures an Etcd's agents.
resource: v1/configmaps
operations: [UPDATE]
expression: |
  self.?data == oldSelf.?data && self.?immutable == oldSelf.?immutable
message: >-
  Changing the data of an Etcd's ConfigMap, or making it immutable, is refused: the ConfigMap determines whether a member starts, joins the cluster or creates a new one. Change spec.etcd of the Etcd instead. (configmap-data)
reason: FieldValueForbidden
fieldPath: .data
layers: [webhook, vap]
binds: all-but-controller
