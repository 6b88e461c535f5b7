id: version-matches-image
doc: If spec.etcd.version and spec.etcd.image are both set, the version must match the etcd version in the image.
resource: etcds
# The image wins over the version. Of one that stays, the members know what is in it; of a new one its tag does.
expression: |
  // Only a spec with both fields is judged.
  !self.spec.?etcd.?image.hasValue() || !has(self.spec.etcd.version)
  // If the image stays, the version must stay too, or be that of a member, if any reports one.
  || (self.spec.etcd.image in [?oldSelf.spec.?etcd.?image]
    ? self.spec.etcd.version in [?oldSelf.spec.?etcd.?version]
      || !has(oldSelf.status) || !has(oldSelf.status.members)
      || !oldSelf.status.members.exists(m, has(m.version))
      || oldSelf.status.members.exists(m, self.spec.etcd.version.find('3.*') in [?m.?version])
    // A new image must have this version in its tag, or none.
    : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*') in ['', self.spec.etcd.version.find('3.*')])
message: >-
  This version is refused: spec.etcd.image takes precedence and contains a different etcd version. Set spec.etcd.version to the version in the image, or remove it. (version-matches-image)
messageExpression: |
  'Version %s is refused: spec.etcd.image takes precedence and contains etcd %s. Set spec.etcd.version to %s, or remove it. To run a different version, change the image. (version-matches-image)'.format([
    self.spec.etcd.version,
    // The version in the image, as a member or the tag reports it.
    self.spec.etcd.image in [?oldSelf.spec.?etcd.?image] ? oldSelf.status.members.filter(m, has(m.version))[0].version
    : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*'),
    // The same again.
    self.spec.etcd.image in [?oldSelf.spec.?etcd.?image] ? oldSelf.status.members.filter(m, has(m.version))[0].version
    : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*')])
reason: FieldValueInvalid
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
