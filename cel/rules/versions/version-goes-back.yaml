id: version-goes-back
doc: etcd can be downgraded by only one minor version at a time.
resource: etcds
# The controller takes it one minor below the cluster version, by etcd's own downgrade.
expression: |
  [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
    asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
    || !oldSelf.?status.?clusterVersion.hasValue()
    || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
      int(release.split('.')[1]) >= int(oldSelf.status.clusterVersion.split('.')[1]) - 1))
message: >-
  Downgrading etcd by more than one minor version is refused: etcd supports only one at a time. First downgrade to the minor version just below status.clusterVersion. (version-goes-back)
messageExpression: |
  'Downgrading to etcd %s is refused: the cluster version is %s, and etcd can be downgraded by only one minor version at a time. Downgrade to 3.%d first. (version-goes-back)'.format([
    [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
    oldSelf.status.clusterVersion.find('^3[.][0-9]+'), int(oldSelf.status.clusterVersion.split('.')[1]) - 1])
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
