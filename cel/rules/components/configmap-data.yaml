id: configmap-data
doc: The agents' configuration is written only by the controller.
resource: v1/configmaps
operations: [UPDATE]
expression: |
  self.?data == oldSelf.?data && self.?immutable == oldSelf.?immutable
message: >-
  Changing the data of an Etcd's ConfigMap, or making it immutable, is refused: it decides whether a member starts, joins or founds a new cluster. Change spec.etcd of the Etcd instead. (configmap-data)
reason: FieldValueForbidden
fieldPath: .data
layers: [webhook, vap]
binds: all-but-controller
