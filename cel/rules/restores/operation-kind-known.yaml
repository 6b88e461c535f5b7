id: operation-kind-known
doc: spec.kind of a TalosOperation must be one that this version of Quorate supports.
resource: talosoperations
path: spec
expression: |
  self.kind in ['etcd-restore']
message: >-
  An operation of this kind is refused: this version of Quorate supports only etcd-restore. Set spec.kind to etcd-restore, or upgrade Quorate. (operation-kind-known)
reason: FieldValueInvalid
fieldPath: .kind
layers: [crd, webhook, vap]
binds: everyone
