# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-networkpolicies-for-users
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
      - networking.k8s.io
      apiVersions:
      - v1
      operations:
      - UPDATE
      - DELETE
      resources:
      - networkpolicies
      scope: '*'
  validations:
  - expression: |-
      !oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
      || request.operation == 'UPDATE' && object.spec == oldObject.spec
    message: 'Changing or deleting an Etcd''s NetworkPolicy is refused: the members
      could be cut off from each other, or be open to every pod. Change spec.networkPolicy
      of the Etcd instead, or add another NetworkPolicy. (network-policy-kept)'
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
  name: quorate-networkpolicies-for-users
spec:
  matchResources:
    objectSelector:
      matchExpressions:
      - key: app.kubernetes.io/instance
        operator: Exists
      matchLabels:
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
  policyName: quorate-networkpolicies-for-users
  validationActions:
  - Deny
