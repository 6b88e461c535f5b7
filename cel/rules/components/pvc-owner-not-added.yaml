id: pvc-owner-not-added
doc: A member's PVC cannot be given an owner.
resource: v1/persistentvolumeclaims
protects: [etcds, externaletcds]
operations: [UPDATE]
# The garbage collector is exempt from member-needed, and deletes a PVC once its owners are gone.
# The PVC's own Etcd is no exception, because an owner with a wrong UID counts as gone.
expression: |
  self.metadata.?ownerReferences.orValue([]).all(owner,
    oldSelf.metadata.?ownerReferences.orValue([]).exists(known, known.uid == owner.uid))
message: >-
  Adding an owner to this PVC is refused: Kubernetes would delete the PVC with that owner, even while its etcd member needs the data. (pvc-owner-not-added)
reason: FieldValueForbidden
fieldPath: .metadata.ownerReferences
layers: [webhook, vap]
binds: all-but-controller
