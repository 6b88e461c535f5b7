id: statefulset-kept
doc: An ExternalEtcd's StatefulSet cannot be deleted together with its pods or its PVCs.
resource: apps/v1/statefulsets
protects: [externaletcds]
operations: [DELETE]
expression: |
  request.?options.?propagationPolicy == optional.of('Orphan')
  || oldSelf.spec.replicas == 0 && oldSelf.spec.?persistentVolumeClaimRetentionPolicy.?whenDeleted != optional.of('Delete')
message: >-
  Deleting this StatefulSet is refused: an ExternalEtcd protects it, and its etcd would lose all members or their data.
  To uninstall etcd, delete the ExternalEtcd first. To recreate only the StatefulSet, delete it with --cascade=orphan.
  To go ahead anyway, annotate it with quorate.dev/skip-protection=true. (statefulset-kept)
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
