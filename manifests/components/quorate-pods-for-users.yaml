# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-pods-for-users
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
      resources:
      - pods
      - pods/resize
      scope: '*'
  validations:
  - expression: |-
      request.?subResource.orValue('') != '' || (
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
      request.?subResource.orValue('') != 'resize' || (
      variables.memory_limit_kept__keepsContainerLimits && variables.memory_limit_kept__keepsPodLimit
      )
    message: 'Lowering or adding a memory limit of an etcd member''s pod is refused:
      the member could be killed without a quorum check. Set spec.pod.resources of
      the Etcd, or update the StatefulSet of an ExternalEtcd. (memory-limit-kept)'
    reason: Forbidden
  - expression: |-
      request.?subResource.orValue('') != '' || (
      object.spec.containers == oldObject.spec.containers
      && object.spec.?initContainers == oldObject.spec.?initContainers
      && object.spec.?activeDeadlineSeconds == oldObject.spec.?activeDeadlineSeconds
      )
    message: 'Changing the images or activeDeadlineSeconds of an etcd member''s pod
      is refused: the member would stop without a quorum check. Set spec.etcd.version
      or spec.etcd.image of the Etcd, or update the StatefulSet of an ExternalEtcd.
      (pod-keeps-running)'
    reason: Forbidden
  variables:
  - expression: object.spec.containers + object.spec.?initContainers.orValue([])
    name: memory_limit_kept__containers
  - expression: oldObject.spec.containers + oldObject.spec.?initContainers.orValue([])
    name: memory_limit_kept__oldContainers
  - expression: |-
      variables.memory_limit_kept__containers.all(after, [?after.?resources.?limits.?memory].all(limit,
        variables.memory_limit_kept__oldContainers.exists(before,
          before.name == after.name
          && [?before.?resources.?limits.?memory].exists(earlier, !quantity(limit).isLessThan(quantity(earlier))))))
    name: memory_limit_kept__keepsContainerLimits
  - expression: |-
      [?object.spec.?resources.?limits.?memory].all(limit,
        [?oldObject.spec.?resources.?limits.?memory].exists(earlier, !quantity(limit).isLessThan(quantity(earlier))))
    name: memory_limit_kept__keepsPodLimit
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-pods-for-users
spec:
  matchResources:
    objectSelector:
      matchExpressions:
      - key: app.kubernetes.io/instance
        operator: Exists
      matchLabels:
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
  policyName: quorate-pods-for-users
  validationActions:
  - Deny
