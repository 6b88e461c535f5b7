# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-persistentvolumeclaims-for-users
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
      - persistentvolumeclaims
      scope: '*'
  validations:
  - expression: |-
      !('kubernetes.io/pvc-protection' in oldObject.metadata.?finalizers.orValue([]))
      || 'kubernetes.io/pvc-protection' in object.metadata.?finalizers.orValue([])
    message: 'Removing the finalizer kubernetes.io/pvc-protection is refused: the
      volume could be deleted while its etcd member still needs the data. Kubernetes
      removes the finalizer once the pod is gone. (pvc-finalizer-kept)'
    reason: Forbidden
  - expression: |-
      object.metadata.?ownerReferences.orValue([]).all(owner,
        oldObject.metadata.?ownerReferences.orValue([]).exists(known, known.uid == owner.uid))
    message: 'Adding an owner to this PVC is refused: Kubernetes would delete the
      PVC with that owner, even while its etcd member needs the data. (pvc-owner-not-added)'
    reason: Forbidden
  - expression: |-
      ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/managed-by'].all(key,
        [?oldObject.metadata.?labels[?key]].all(value, value in [?object.metadata.?labels[?key]]))
      && oldObject.metadata.?ownerReferences.orValue([]).all(owner,
        owner.kind != 'Etcd' || object.metadata.?ownerReferences.orValue([]).exists(kept, kept.uid == owner.uid))
    message: 'Changing the labels app.kubernetes.io/name, instance or managed-by,
      or removing the Etcd as owner, is refused: Quorate would no longer manage or
      protect this object. You can add other labels; for pods, use spec.pod.labels
      of the Etcd. (labels-kept)'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-persistentvolumeclaims-for-users
spec:
  matchResources:
    objectSelector:
      matchExpressions:
      - key: app.kubernetes.io/instance
        operator: Exists
      matchLabels:
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
  policyName: quorate-persistentvolumeclaims-for-users
  validationActions:
  - Deny
