id: new-voter-needed
doc: While members join, the quorum that a deletion has to leave includes the new voters that the status does not list yet.
resources: [v1/pods, v1/persistentvolumeclaims, v1/persistentvolumes]
operations: [DELETE]
expression: |
  !cluster.isGuarded || variables.keepsLargerQuorum
message: >-
  Deleting this pod or volume is refused: a new member may vote already, and the larger cluster would lose its quorum.
  Wait until the Etcd is Ready, and delete one member at a time. (new-voter-needed)
messageExpression: |
  '%s is refused: %s may vote already, and %s would lose the quorum of the larger cluster.'.format([
    variables.refusedRequest, variables.newVoters.map(m, m.name).join(' and '), variables.etcdInMessage])
  + ' Wait until the Etcd is Ready, and delete one member at a time.'
  + variables.reservationsOfOthers + ' (new-voter-needed)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
