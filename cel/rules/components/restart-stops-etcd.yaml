id: restart-stops-etcd
doc: Warns about the restart of an ExternalEtcd's pod if the cluster has only one or two members, or if its members are unknown.
resource: v1/pods
protects: [externaletcds]
operations: [DELETE]
action: warn
expression: |
  !cluster.isGuarded || !cluster.isBlind && (!cluster.isTooSmall || !variables.disruptsMember)
message: >-
  The etcd of this pod may be unavailable until the pod runs again. (restart-stops-etcd)
messageExpression: |
  variables.etcdInMessage
  + (cluster.isBlind
    ? ' has no quorum, or cannot see its members, so this restart was checked only against the pods.'
    : ' cannot spare a member, and is unavailable until all its pods run again.')
  + ' (restart-stops-etcd)'
reason: FieldValueInvalid
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
