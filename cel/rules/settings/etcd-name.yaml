id: etcd-name
doc: An Etcd's name must be valid as part of the names and labels of its pods and Services.
resource: etcds
operations: [CREATE]
# Services are named after it, which want a letter first and no dot, and the longest thing is the pods' label
# controller-revision-hash: the name, a dash and ten more characters, of 63.
expression: |
  [?self.metadata.?name].filter(name, !name.matches('^[a-z][-a-z0-9]{0,50}[a-z0-9]$|^[a-z]$')).size() == 0
message: >-
  This name is refused: Kubernetes could not create the pods of this Etcd. Use at most 52 lowercase letters, digits and dashes, starting with a letter. (etcd-name)
messageExpression: |
  'The name %s%s is refused: Kubernetes could not create the pods of this Etcd. Use at most 52 lowercase letters, digits and dashes, starting with a letter. (etcd-name)'.format([
    self.metadata.name, self.metadata.name.size() > 52 ? ' (%d characters)'.format([self.metadata.name.size()]) : ''])
reason: FieldValueInvalid
fieldPath: .metadata.name
layers: [webhook, vap]
binds: everyone
