# The rules for the objects that an Etcd is made of. The chart's value componentProtection sets
# them to Deny, Warn or Off, which is why they have a folder of their own.
group: quorate.dev
crds: [../../../manifests/crd/*.yaml]
controller: system:serviceaccount:quorate-system:quorate-controller
# The API server evaluates all of this itself, so it holds while the manager is down.
match:
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/instance: '*'
  conditions:
  # Kubelets end pods, and Kubernetes' controllers delete namespaces, dependents and pods of lost nodes.
  # The controllers are named, because others can run in kube-system too, such as those of Flux and Argo CD.
  - name: not-kubernetes-itself
    expression: >-
      !request.userInfo.username.matches('^system:(apiserver|kube-controller-manager|kube-scheduler|node:.+|serviceaccount:kube-system:((statefulset|namespace|node|device-taint-eviction|pvc-protection|expand|service|disruption)-controller|(generic|pod)-garbage-collector))$')
  # The new object counts too, so that setting the annotation always works.
  - name: protection-is-not-skipped
    expression: >-
      ![object, oldObject].exists(o, o != null && o.metadata.?annotations[?'quorate.dev/skip-protection'].orValue('') == 'true')
