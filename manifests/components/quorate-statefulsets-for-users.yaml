# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-statefulsets-for-users
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: '!request.userInfo.username.matches(''^system:(apiserver|(kube|cloud)-controller-manager|kube-scheduler|node:.+|serviceaccount:kube-system:((statefulset|namespace|node|device-taint-eviction|pvc?-protection|expand|service|disruption)-controller|(generic|pod)-garbage-collector|persistent-volume-binder|kube-scheduler|cloud-controller-manager))$'')'
    name: not-kubernetes-itself
  - expression: '![object, oldObject].exists(o, o != null && o.metadata.?annotations[?''quorate.dev/skip-protection''].orValue('''')
      == ''true'')'
    name: protection-is-not-skipped
  - expression: request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'
    name: not-the-controller
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups:
      - apps
      apiVersions:
      - v1
      operations:
      - UPDATE
      - DELETE
      resources:
      - statefulsets
      scope: '*'
  validations:
  - expression: |-
      request.operation != 'DELETE' || (
      !oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
      || oldObject.spec.replicas == 0
      || request.?options.?propagationPolicy == optional.of('Orphan')
      )
    message: 'Deleting the StatefulSet of an Etcd is refused: all members would stop
      at once. To stop them, set spec.replicas of the Etcd to 0. To remove them, delete
      the Etcd. (statefulset-deletion)'
    reason: Forbidden
  - expression: |-
      request.operation != 'UPDATE' || (
      object.spec.replicas == oldObject.spec.replicas
      && object.spec.?ordinals == oldObject.spec.?ordinals
      && object.spec.?updateStrategy == oldObject.spec.?updateStrategy
      && object.spec.?persistentVolumeClaimRetentionPolicy == oldObject.spec.?persistentVolumeClaimRetentionPolicy
      )
    message: 'Changing replicas, ordinals, updateStrategy or persistentVolumeClaimRetentionPolicy
      of an Etcd''s StatefulSet is refused: Kubernetes would stop members or delete
      their PVCs without a quorum check. Change spec.replicas of the Etcd instead.
      (statefulset-spec)'
    reason: Forbidden
  - expression: |-
      request.operation != 'UPDATE' || (
      object.spec.?template == oldObject.spec.?template
      )
    message: 'Changing the pod template of an Etcd''s StatefulSet is refused: all
      members would restart without the Etcd''s admission rules. Change spec.pod of
      the Etcd instead. To restart the members, change one of spec.pod.annotations.
      (statefulset-template)'
    messageExpression: |-
      'Changing the pod template of an Etcd\'s StatefulSet is refused: all members would restart without the Etcd\'s admission rules.'
      + ' Change spec.pod of the Etcd instead. To restart the members one at a time, run: kubectl patch -n %s etcd/%s --type=merge'.format([
        oldObject.metadata.namespace, oldObject.metadata.name])
      + ' -p \'{"spec":{"pod":{"annotations":{"kubectl.kubernetes.io/restartedAt":"%s"}}}}\' (statefulset-template)'.format([
        object.spec.template.?metadata.?annotations[?'kubectl.kubernetes.io/restartedAt'].orValue('now').find('[-+:0-9A-Za-z]*')])
    reason: Forbidden
  - expression: |-
      request.operation != 'UPDATE' || (
      ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/managed-by'].all(key,
        [?oldObject.metadata.?labels[?key]].all(value, value in [?object.metadata.?labels[?key]]))
      && oldObject.metadata.?ownerReferences.orValue([]).all(owner,
        owner.kind != 'Etcd' || object.metadata.?ownerReferences.orValue([]).exists(kept, kept.uid == owner.uid))
      )
    message: 'Changing the labels app.kubernetes.io/name, instance or managed-by,
      or removing the Etcd as owner, is refused: Quorate would no longer manage or
      protect this object. You can add other labels; for pods, use spec.pod.labels
      of the Etcd. (labels-kept)'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-statefulsets-for-users
spec:
  matchResources:
    objectSelector:
      matchExpressions:
      - key: app.kubernetes.io/instance
        operator: Exists
      matchLabels:
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
  policyName: quorate-statefulsets-for-users
  validationActions:
  - Deny
