# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-services-for-users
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
      - ""
      apiVersions:
      - v1
      operations:
      - UPDATE
      - DELETE
      resources:
      - services
      scope: '*'
  validations:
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
  - expression: |-
      request.operation != 'UPDATE' || (
      !oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd' && owner.name == request.name)
      || object.spec.?selector == oldObject.spec.?selector && object.spec.type != 'ExternalName'
      )
    message: 'Changing the selector of an Etcd''s client Service, or making it an
      ExternalName, is refused: clients would no longer reach etcd, or would write
      to another cluster. To direct clients elsewhere, create a separate Service.
      (client-service-spec)'
    reason: Forbidden
  - expression: |-
      request.operation != 'DELETE' || (
      !oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
      )
    message: 'Deleting this object is refused: its Etcd needs it. Delete the Etcd
      instead. (component-deletion)'
    messageExpression: |-
      'Deleting %s %s is refused: until the controller recreates it, %s. It is deleted together with its Etcd. (component-deletion)'.format([
        oldObject.kind, oldObject.metadata.name,
        oldObject.kind == 'Service' ? 'members or clients could not reach etcd'
        : oldObject.kind == 'ConfigMap' ? 'no etcd member could start'
        : 'evictions could cause a loss of quorum'])
    reason: Forbidden
  - expression: |-
      request.operation != 'UPDATE' || (
      oldObject.spec.clusterIP != 'None'
      || object.spec.?selector == oldObject.spec.?selector
        && object.spec.?publishNotReadyAddresses == oldObject.spec.?publishNotReadyAddresses
        && object.spec.type == oldObject.spec.type
      )
    message: 'Changing the selector, the type or publishNotReadyAddresses of an Etcd''s
      peer Service is refused: the members could no longer reach each other and would
      lose quorum. To expose etcd in another way, create a separate Service. (peer-service-spec)'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-services-for-users
spec:
  matchResources:
    objectSelector:
      matchExpressions:
      - key: app.kubernetes.io/instance
        operator: Exists
      matchLabels:
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
  policyName: quorate-services-for-users
  validationActions:
  - Deny
