id: peer-urls-still-needed
doc: While the cluster is shared, neither the whole list of additional peer URLs nor one that a voter advertises can be removed.
resource: etcds
operations: [UPDATE]
# A deleted Etcd gives up its members that way, if the link never returns.
# The status omits learners, whose links are checked before their promotion only while the field is set.
expression: |
  has(oldSelf.metadata.deletionTimestamp)
  || !oldSelf.?status.?conditions.orValue([]).exists(c, c.type == 'ClusterShared' && c.status == 'True')
  || oldSelf.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).all(m, self.spec.?etcd.?additionalAdvertisePeerURLs.hasValue() && m.urls.all(u,
    !oldSelf.status.?additionalPeerURLs.orValue([]).exists(a, a.memberName == m.memberName && u in a.urls)
    || self.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).exists(n, n.memberName == m.memberName && u in n.urls)))
message: >-
  Removing this field, or a URL in status.additionalPeerURLs, is refused while the cluster also has members of others: they need the URLs to reach this Etcd's members. Finish or cancel the move, and wait until condition ClusterShared is gone. Until then, you can add URLs. (peer-urls-still-needed)
reason: FieldValueForbidden
fieldPath: .spec.etcd.additionalAdvertisePeerURLs
layers: [webhook, vap]
binds: everyone
