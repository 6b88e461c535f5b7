id: machine-role-immutable
doc: spec.role of a TalosMachine is immutable.
resource: talosmachines
path: spec
expression: |
  self.role == oldSelf.role
message: >-
  Changing a machine's role is refused: a control plane node runs an etcd member and a worker does not. Delete this TalosMachine and create one with the new role. (machine-role-immutable)
reason: FieldValueForbidden
fieldPath: .role
layers: [crd, webhook, vap]
binds: everyone
