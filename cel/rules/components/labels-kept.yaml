id: labels-kept
doc: The labels and the owner reference that identify an Etcd's objects cannot be changed or removed.
resources: [v1/pods, v1/persistentvolumeclaims, apps/v1/statefulsets, v1/services, v1/configmaps, policy/v1/poddisruptionbudgets,
  networking.k8s.io/v1/networkpolicies]
operations: [UPDATE]
expression: |
  ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/managed-by'].all(key,
    [?oldSelf.metadata.?labels[?key]].all(value, value in [?self.metadata.?labels[?key]]))
  && oldSelf.metadata.?ownerReferences.orValue([]).all(owner,
    owner.kind != 'Etcd' || self.metadata.?ownerReferences.orValue([]).exists(kept, kept.uid == owner.uid))
message: >-
  Changing the labels app.kubernetes.io/name, instance or managed-by, or removing the Etcd as owner, is refused: Quorate would no longer manage or protect this object. You can add other labels; for pods, use spec.pod.labels of the Etcd. (labels-kept)
reason: FieldValueForbidden
fieldPath: .metadata
layers: [webhook, vap]
binds: all-but-controller
