id: version-patch-is-old
doc: Warns of an upgrade to etcd 3.6 while a member runs a version below 3.5.32.
resource: etcds
action: warn
operations: [UPDATE]
variables:
- name: isForMinorSix
  expression: "(variables.askedVersion != '' ? variables.askedVersion : variables.taggedVersion).matches('^[0-9]+[.]6[.]')"
# etcd's upgrade guide asks for this patch version. version-below-floor refuses only what is known to do harm.
- name: tooOld
  expression: |
    oldSelf.?status.?members.orValue([]).filter(m, has(m.version)).map(m, m.version.find('^[0-9]+[.][0-9]+[.][0-9]+'))
      .filter(v, isSemver(v) && semver(v).isLessThan(semver('3.5.32')))
- name: oldest
  expression: variables.tooOld.filter(a, !variables.tooOld.exists(b, semver(b).isLessThan(semver(a))))[0]
expression: |
  variables.keepsVersionAndImage || !variables.isForMinorSix || variables.tooOld == []
message: >-
  spec.etcd.version: a member runs an old version; etcd's upgrade guide recommends 3.5.32 or later before 3.6 (version-patch-is-old)
messageExpression: |
  "spec.etcd.version: a member runs %s; etcd's upgrade guide recommends 3.5.32 or later before 3.6 (version-patch-is-old)".format([
    variables.oldest])
reason: FieldValueInvalid
fieldPath: .spec.etcd.version
layers: [webhook]
binds: everyone
