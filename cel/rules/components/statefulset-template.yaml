id: statefulset-template
doc: The pod template of an Etcd's StatefulSet cannot be changed directly, as kubectl rollout restart does.
resource: apps/v1/statefulsets
operations: [UPDATE]
expression: |
  self.spec.?template == oldSelf.spec.?template
message: >-
  Changing the pod template of an Etcd's StatefulSet is refused: all members would restart without the Etcd's admission rules. Change spec.pod of the Etcd instead. To restart the members, change one of spec.pod.annotations. (statefulset-template)
messageExpression: |
  'Changing the pod template of an Etcd\'s StatefulSet is refused: all members would restart without the Etcd\'s admission rules.'
  + ' Change spec.pod of the Etcd instead. To restart the members one at a time, run: kubectl patch -n %s etcd/%s --type=merge'.format([
    oldSelf.metadata.namespace, oldSelf.metadata.name])
  + ' -p \'{"spec":{"pod":{"annotations":{"kubectl.kubernetes.io/restartedAt":"%s"}}}}\' (statefulset-template)'.format([
    self.spec.template.?metadata.?annotations[?'kubectl.kubernetes.io/restartedAt'].orValue('now').find('[-+:0-9A-Za-z]*')])
reason: FieldValueForbidden
fieldPath: .spec.template
layers: [webhook, vap]
binds: all-but-controller
