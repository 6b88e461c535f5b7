# Deleting a CRD deletes all its objects without admission checks, which would stop every
# Etcd. Deleting the manager's namespace does the same to the objects in it. Without the
# members' PriorityClass, their pods cannot be created. These deletions therefore require an
# annotation, and an uninstall keeps the CRDs, the namespace and the class.
#
# This policy works without the manager. A policy cannot refuse its own deletion, so a
# finalizer keeps it and its binding after `kubectl delete -k`. They then refuse later
# attempts too.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-protection
  labels:
    app.kubernetes.io/name: quorate
  finalizers: [quorate.dev/definitions]
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [apiextensions.k8s.io]
      apiVersions: ['*']
      operations: [DELETE]
      resources: [customresourcedefinitions]
      scope: Cluster
    - apiGroups: ['']
      apiVersions: ['*']
      operations: [DELETE]
      resources: [namespaces]
      scope: Cluster
    - apiGroups: [scheduling.k8s.io]
      apiVersions: ['*']
      operations: [DELETE]
      resources: [priorityclasses]
      scope: Cluster
  # resourceNames would miss deletecollection requests, which have no name.
  # Helm cannot label the namespace, so the chart replaces the name. An overlay of kustomize moves only the labelled Namespace.
  matchConditions:
  - name: ours
    expression: |-
      request.resource.resource == 'namespaces'
        ? oldObject.metadata.name == 'quorate-system'
          || dyn(oldObject).metadata.?labels[?'app.kubernetes.io/name'].orValue('') == 'quorate'
        : request.resource.resource == 'priorityclasses'
        ? oldObject.metadata.name == 'quorate-etcd'
        : dyn(oldObject).spec.group == 'quorate.dev'
  validations:
  - expression: dyn(oldObject).metadata.?annotations[?'quorate.dev/allow-delete'].orValue('') == 'true'
    message: 'Deleting this object is refused: every Etcd would be deleted with it. To delete it anyway, annotate it with quorate.dev/allow-delete=true. (delete-wants-annotation)'
    messageExpression: |-
      request.resource.resource == 'namespaces'
        ? 'Deleting namespace %s is refused: every Etcd and TalosMachine in it would be deleted too, with no manager left to remove them safely. Uninstalling Quorate keeps the namespace. To delete it and everything in it, first run: kubectl annotate namespace %s quorate.dev/allow-delete=true (delete-wants-annotation)'.format([
          oldObject.metadata.name, oldObject.metadata.name])
        : request.resource.resource == 'priorityclasses'
        ? 'Deleting PriorityClass quorate-etcd is refused: the pods of an Etcd that uses it could not be recreated. Uninstalling Quorate keeps the class. To delete it, first run: kubectl annotate priorityclass quorate-etcd quorate.dev/allow-delete=true (delete-wants-annotation)'
        : 'Deleting CRD %s is refused: every %s in this cluster would be deleted with it%s. Uninstalling Quorate keeps the CRD and its objects. To delete them all, first run: kubectl annotate crd %s quorate.dev/allow-delete=true (delete-wants-annotation)'.format([
          oldObject.metadata.name, dyn(oldObject).spec.names.kind, dyn(oldObject).spec.names.kind == 'Etcd' ? ', and its members would stop' : '', oldObject.metadata.name])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-protection
  labels:
    app.kubernetes.io/name: quorate
  finalizers: [quorate.dev/definitions]
spec:
  policyName: quorate-protection
  validationActions: [Deny]
