id: version-skips-a-minor
doc: etcd can be upgraded by only one minor version at a time.
resource: etcds
# etcd does not refuse the jump: its members crash at each start instead. The release is that of version, else of the
# image's tag; an image whose tag tells none is not judged here.
expression: |
  [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
    asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
    || !oldSelf.?status.?clusterVersion.hasValue()
    || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
      int(release.split('.')[1]) <= int(oldSelf.status.clusterVersion.split('.')[1]) + 1))
message: >-
  Skipping a minor version of etcd is refused: etcd can be upgraded by only one minor version at a time. First upgrade to the minor version just above status.clusterVersion. (version-skips-a-minor)
messageExpression: |
  'Upgrading from etcd %s to %s is refused: etcd can be upgraded by only one minor version at a time. Upgrade to %s first, and continue once condition Ready is True and status.clusterVersion is up to date. (version-skips-a-minor)'.format([
    // The current minor version, and the requested version.
    oldSelf.status.clusterVersion.find('^3[.][0-9]+'),
    [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
    // The next step, which version-below-floor must allow too.
    has(oldSelf.status.members) && oldSelf.status.members.exists(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')) ? '3.5.26 or a later 3.5'
    : oldSelf.status.clusterVersion.startsWith('3.5.') ? '3.6.11 or a later 3.6'
    : '3.%d.0 or later'.format([int(oldSelf.status.clusterVersion.split('.')[1]) + 1])])
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
