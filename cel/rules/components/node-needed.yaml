id: node-needed
doc: A Node can be deleted, or get a NoExecute taint, only if each Etcd that has a quorum keeps it without the members on that Node.
resource: v1/nodes
protects: [etcds, externaletcds]
operations: [UPDATE, DELETE]
variables:
- name: keepsListedQuorum
  expression: |
    !cluster.members.exists(m, m.isDisrupted && m.votes)
    || variables.keepsQuorum && (cluster.replicas <= 2 || variables.keepsOwnMajority)
# Once the request is admitted, Kubernetes deletes the pods without asking the webhook or the PDB.
# Whoever repairs a lost quorum has to get rid of Nodes, and one or two members must not pin theirs for ever.
expression: |
  !cluster.isGuarded || cluster.isQuorumLost || cluster.isTooSmall || variables.keepsListedQuorum && variables.keepsLargerQuorum
message: >-
  Deleting or tainting this Node is refused: an Etcd would lose its quorum. Wait until the Etcd is Ready, and drain one node at a time. To go ahead anyway, annotate the Node with quorate.dev/skip-protection=true. (node-needed)
messageExpression: |
  '%s is refused: Kubernetes would stop %s, and %s would lose its quorum.'.format([
    variables.refusedRequest, variables.targetNames.join(' and '), variables.etcdInMessage])
  + ' Wait until the %s is Ready, and drain one node at a time.'.format([variables.etcdKind])
  + variables.reservationsOfOthers + variables.override + ' (node-needed)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
