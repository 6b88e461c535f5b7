id: operation-immutable
doc: The spec of a TalosOperation is immutable.
resource: talosoperations
expression: |
  self.spec == oldSelf.spec
message: >-
  Changing an operation is refused: it may already be running. Delete it and create a new one. (operation-immutable)
reason: FieldValueForbidden
fieldPath: .spec
layers: [crd, webhook, vap]
binds: everyone
