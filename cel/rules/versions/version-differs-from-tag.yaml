id: version-differs-from-tag
doc: Warns when spec.etcd.version differs from the version in the tag of spec.etcd.image.
resource: etcds
action: warn
# version-matches-image refuses most such updates, but judges no creation, and admits a version that the members report.
expression: |
  variables.keepsVersionAndImage || variables.askedVersion == '' || variables.taggedVersion in ['', variables.askedVersion]
message: >-
  spec.etcd.version: spec.etcd.image takes precedence, and its tag is for another version (version-differs-from-tag)
messageExpression: |
  'spec.etcd.version: spec.etcd.image takes precedence, and its tag is for version %s (version-differs-from-tag)'.format([
    variables.taggedVersion])
reason: FieldValueInvalid
fieldPath: .spec.etcd.version
layers: [webhook]
binds: everyone
