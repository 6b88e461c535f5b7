id: split-keeps-data
doc: While an ExternalEtcd's pods answer for different clusters, no volume can be deleted, and no pod whose data would go with it.
resources: [v1/pods, v1/persistentvolumeclaims, v1/persistentvolumes]
protects: [externaletcds]
operations: [DELETE]
expression: |
  !cluster.isGuarded || !variables.destroysDivergedData
message: >-
  Deleting this pod or volume is refused: the pods of its ExternalEtcd have the data of different clusters, and this may be the only copy
  of one. To go ahead anyway, annotate it with quorate.dev/skip-protection=true. (split-keeps-data)
messageExpression: |
  '%s is refused: the pods of %s have the data of different clusters, and this may be the only copy of one.'.format([
    variables.refusedRequest, variables.etcdInMessage])
  + ' Its status.pods has the cluster and the revision of each.' + variables.override + ' (split-keeps-data)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
