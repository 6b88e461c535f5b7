id: version-not-in-image
doc: Warns when neither spec.etcd.version nor the tag of spec.etcd.image has the etcd version.
resource: etcds
action: warn
expression: |
  variables.keepsVersionAndImage || variables.askedImage == '' || variables.askedVersion != '' || variables.taggedVersion != ''
message: >-
  spec.etcd.version: the image tag has no etcd version; set this field so that unsafe upgrades can be refused (version-not-in-image)
reason: FieldValueInvalid
fieldPath: .spec.etcd.version
layers: [webhook]
binds: everyone
