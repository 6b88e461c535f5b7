id: peer-urls-still-needed
doc: While the cluster is shared, neither the whole list of additional peer URLs nor one that a voter advertises can be removed.
resource: etcds
operations: [UPDATE]
variables:
- name: isShared
  expression: oldSelf.?status.?conditions.orValue([]).exists(c, c.type == 'ClusterShared' && c.status == 'True')
- name: before
  expression: oldSelf.spec.?etcd.?additionalAdvertisePeerURLs.orValue([])
# The status omits learners, whose links are checked before their promotion only while the field is set.
- name: keepsField
  expression: variables.before == [] || self.spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
- name: keepsAdvertisedURLs
  expression: |
    variables.before.all(m, m.urls.all(u,
      !oldSelf.status.?additionalPeerURLs.orValue([]).exists(a, a.memberName == m.memberName && u in a.urls)
      || self.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).exists(n, n.memberName == m.memberName && u in n.urls)))
# A deleted Etcd gives up its members by removing the URLs, if the link never returns.
expression: |
  has(oldSelf.metadata.deletionTimestamp) || !variables.isShared || variables.keepsField && variables.keepsAdvertisedURLs
message: >-
  Removing this field, or a URL in status.additionalPeerURLs, is refused while the cluster also has members of others: they need the URLs to reach this Etcd's members. Finish or cancel the move, and wait until condition ClusterShared is gone. Until then, you can add URLs. (peer-urls-still-needed)
reason: FieldValueForbidden
fieldPath: .spec.etcd.additionalAdvertisePeerURLs
layers: [webhook, vap]
binds: everyone
