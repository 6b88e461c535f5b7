id: version-below-floor
doc: Before a minor version upgrade, every member must run at least etcd 3.5.26 (for 3.6) or 3.6.11 (for 3.7).
resource: etcds
# Below 3.5.26 removed members come back and learners become voters on the way to 3.6 (etcd 19557, 20793). For 3.7
# etcd's own guide asks for 3.6.11.
expression: |
  // Allow it if the version, or else the image, stays the same,
  [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
    asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
    // or no member is known,
    || !oldSelf.?status.?members.hasValue()
    // or no member is too old for the requested minor version.
    || !oldSelf.status.members.exists(m, has(m.version)
      && (asked.matches('^v?3[.]6[.]|:v?3[.]6') && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')
        || asked.matches('^v?3[.]7[.]|:v?3[.]7') && m.version.matches('^3[.]6[.]([0-9]|10)$'))))
message: >-
  Upgrading to this minor version of etcd is refused: every member must run 3.5.26 or a later 3.5 before 3.6, and 3.6.11 or a later 3.6 before 3.7. Upgrade to that patch version first. (version-below-floor)
messageExpression: |
  // Take the version from the field or from the tag.
  [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))
    .map(asked, 'Upgrading to etcd %s is refused: a member runs %s, and upgrading from that version is not safe. Upgrade to %s first, and continue once condition Ready is True. (version-below-floor)'.format(
      // Name the first member that is too old.
      asked.startsWith('3.6')
      ? [asked, oldSelf.status.members.filter(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$'))[0].version, '3.5.26 or a later 3.5']
      : [asked, oldSelf.status.members.filter(m, has(m.version) && m.version.matches('^3[.]6[.]([0-9]|10)$'))[0].version, '3.6.11 or a later 3.6']))[0]
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
