id: peer-urls-still-needed
doc: An additional peer URL that a voter advertises cannot be removed while the cluster is shared.
resource: etcds
operations: [UPDATE]
# A deleted Etcd gives up its members that way, if the link never returns.
expression: |
  has(oldSelf.metadata.deletionTimestamp)
  || !oldSelf.?status.?conditions.orValue([]).exists(c, c.type == 'ClusterShared' && c.status == 'True')
  || oldSelf.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).all(m, m.urls.all(u,
    !oldSelf.status.?additionalPeerURLs.orValue([]).exists(a, a.memberName == m.memberName && u in a.urls)
    || self.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).exists(n, n.memberName == m.memberName && u in n.urls)))
message: >-
  Removing a URL in status.additionalPeerURLs is refused while the cluster also has members of others: they need it to reach that member. Finish or cancel the move, and wait until condition ClusterShared is gone. Until then, you can add URLs. (peer-urls-still-needed)
reason: FieldValueForbidden
fieldPath: .spec.etcd.additionalAdvertisePeerURLs
layers: [webhook, vap]
binds: everyone
