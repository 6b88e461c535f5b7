id: machine-delete-is-endpoint
doc: A control plane node cannot be deleted while another one has its address as the cluster endpoint, unless the TalosCluster is deleted or being deleted.
resource: talosmachines
operations: [DELETE]
live:
  cluster:
    resource: talosclusters
    name: oldSelf.spec.clusterRef.name
  machines:
    resource: talosmachines
variables:
- name: isClusterDeleted
  expression: live.cluster == null || has(live.cluster.metadata.deletionTimestamp)
- name: others
  expression: |
    live.machines.filter(m, m.metadata.name != oldSelf.metadata.name
      && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
      && m.spec.approved
      && !has(m.metadata.deletionTimestamp))
# A machine that has a second TalosMachine stays in the cluster.
- name: hasSecondTalosMachine
  expression: variables.others.exists(m, m.?status.?etcdMember.?id == optional.of(oldSelf.status.etcdMember.id))
# The other machines are asked, because the status of a dead machine never changes.
- name: isEndpointOfOthers
  expression: |
    variables.others.exists(m, [?m.?status.?clusterEndpoint].exists(endpoint,
      oldSelf.status.?address == optional.of(endpoint)
      || oldSelf.status.etcdMember.?peerURLs.orValue([]).exists(peer, url(peer).getHostname() == endpoint)))
expression: |
  variables.isClusterDeleted
  || !oldSelf.?status.?etcdMember.hasValue()
  || variables.hasSecondTalosMachine
  || !variables.isEndpointOfOthers
message: >-
  Deleting this control plane node is refused: it is the cluster endpoint of other nodes, which need it to reach the Kubernetes API and to join etcd. First point cluster.controlPlane.endpoint to another node, a virtual IP or a load balancer in the Talos configuration of every node. (machine-delete-is-endpoint)
reason: FieldValueForbidden
fieldPath: .spec.endpoint
layers: [webhook]
binds: everyone
