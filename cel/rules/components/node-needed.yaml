id: node-needed
doc: A Node can be deleted, or get a NoExecute taint, only if each Etcd that has a quorum keeps it without the members on that Node.
resource: v1/nodes
protects: [etcds, externaletcds]
operations: [UPDATE, DELETE]
variables:
- name: keepsListedQuorum
  expression: |
    !variables.disrupted.exists(m, has(m.voter))
    || variables.keepsQuorum && (variables.replicas <= 2 || variables.keepsOwnMajority)
# Once the request is admitted, Kubernetes deletes the pods without asking the webhook or the PDB.
expression: |
  !variables.hasCluster || !variables.holdsNodes || variables.keepsListedQuorum && variables.keepsLargerQuorum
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
