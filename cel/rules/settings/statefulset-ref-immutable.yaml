id: statefulset-ref-immutable
doc: spec.statefulSetRef of an ExternalEtcd is immutable.
resource: externaletcds
path: spec
expression: |
  self.statefulSetRef.name == oldSelf.statefulSetRef.name
message: >-
  Changing spec.statefulSetRef is refused: admission would judge one cluster by the members of another.
  Create a separate ExternalEtcd for the other StatefulSet. (statefulset-ref-immutable)
reason: FieldValueForbidden
fieldPath: .statefulSetRef
layers: [crd, webhook, vap]
binds: everyone
