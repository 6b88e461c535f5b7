# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-secrets-for-users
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
      - secrets
      scope: '*'
  validations:
  - expression: |-
      !oldObject.metadata.?ownerReferences.orValue([]).exists(owner,
        owner.kind == 'Etcd'
        && ['client-ca', 'peer-ca', 'server', 'peer', 'root'].exists(role, oldObject.metadata.name == owner.name + '-quorate-' + role))
      || request.operation == 'UPDATE' && object.?data == oldObject.?data && object.?immutable == oldObject.?immutable
    message: 'Deleting this Secret, changing its data or making it immutable is refused:
      the members of its Etcd could stop trusting each other and their clients. To
      replace the certificates, annotate the Secret of their CA with quorate.dev/rotate=now.
      (tls-secret-kept)'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-secrets-for-users
spec:
  matchResources:
    objectSelector:
      matchExpressions:
      - key: app.kubernetes.io/instance
        operator: Exists
      matchLabels:
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
  policyName: quorate-secrets-for-users
  validationActions:
  - Deny
