id: volume-kept
doc: A member's PersistentVolume keeps its claim, its label and its finalizer, and cannot be given an owner.
resource: v1/persistentvolumes
protects: [etcds, externaletcds]
operations: [UPDATE]
variables:
- name: keepsClaim
  expression: |
    self.spec.?claimRef.?uid == oldSelf.spec.?claimRef.?uid
    && self.spec.?claimRef.?name == oldSelf.spec.?claimRef.?name
    && self.spec.?claimRef.?namespace == oldSelf.spec.?claimRef.?namespace
- name: keepsLabel
  expression: |
    [?oldSelf.metadata.?labels[?'quorate.dev/member-of']].all(etcd, etcd in [?self.metadata.?labels[?'quorate.dev/member-of']])
- name: keepsFinalizer
  expression: |
    !('kubernetes.io/pv-protection' in oldSelf.metadata.?finalizers.orValue([]))
    || 'kubernetes.io/pv-protection' in self.metadata.?finalizers.orValue([])
# The garbage collector is exempt from member-needed, and deletes a volume once its owners are gone.
- name: addsNoOwner
  expression: |
    self.metadata.?ownerReferences.orValue([]).all(owner,
      oldSelf.metadata.?ownerReferences.orValue([]).exists(known, known.uid == owner.uid))
expression: |
  variables.keepsClaim && variables.keepsLabel && variables.keepsFinalizer && variables.addsNoOwner
message: >-
  Changing the claimRef or the label quorate.dev/member-of of this PersistentVolume, removing the finalizer kubernetes.io/pv-protection, or adding an owner is refused: an etcd member could lose its data. To replace the volume, delete its PVC. If no Etcd uses it any more, annotate it with quorate.dev/skip-protection=true. (volume-kept)
reason: FieldValueForbidden
fieldPath: .metadata
layers: [webhook, vap]
binds: all-but-controller
