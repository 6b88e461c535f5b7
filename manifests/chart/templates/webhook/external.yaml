{{- if and (not .Values.externalBackupsOnly) (has .Values.componentProtection (list "Deny" "Warn")) -}}
# helm uninstall goes on after a refusal, so an ExternalEtcd also protects what its pods and their clients need, and its namespace.
# These are policies, because the webhook must never be sent a Secret. They work without the manager.
{{- range $action := list "Deny" "Warn" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-external-{{ lower $action }}
  labels:
    app.kubernetes.io/name: quorate
spec:
  # With Fail, none of these objects could be deleted anywhere while the CRD is missing or not established.
  failurePolicy: Ignore
  paramKind: {apiVersion: quorate.dev/v1alpha1, kind: ExternalEtcd}
  matchConstraints:
    resourceRules:
    - apiGroups: ['']
      apiVersions: [v1]
      operations: [DELETE]
      resources: [namespaces, services, secrets, configmaps, serviceaccounts, persistentvolumeclaims]
    - {apiGroups: [policy], apiVersions: [v1], operations: [DELETE], resources: [poddisruptionbudgets]}
    - {apiGroups: [networking.k8s.io], apiVersions: [v1], operations: [DELETE], resources: [networkpolicies]}
  # Kubernetes' own controllers are exempt, and they finish the deletion of a namespace with another DELETE.
  # status.notice says what an upgrade has just dropped, or that an uninstallation has just been refused.
  matchConditions:
  - name: protected
    expression: |-
      params.spec.action == '{{ $action }}' && params.?status.?statefulSet.hasValue()
      && (request.resource.resource == 'namespaces'
        || [request.resource.resource + '/' + oldObject.metadata.name].exists(entry,
          entry in params.status.statefulSet.?dependencies.orValue([]) && !(entry in params.status.?notice.?dropped.orValue([]))
          || entry in params.status.statefulSet.?companions.orValue([]) && params.status.?notice.?deletionRefused.orValue(false)))
      && !has(oldObject.metadata.deletionTimestamp)
      && oldObject.metadata.?annotations[?'quorate.dev/skip-protection'].orValue('') != 'true'
      && !request.userInfo.username.matches(
        '^system:(kube-controller-manager|serviceaccount:kube-system:(namespace-controller|generic-garbage-collector))$')
  validations:
  - expression: 'false'
    message: Deleting this object is dangerous for the etcd that an ExternalEtcd protects. Delete the ExternalEtcd first. (dependency-kept)
    messageExpression: |-
      ('Deleting %s %s is {{ ternary "refused" "dangerous" (eq $action "Deny") }}: %s. To delete only this object, annotate it with quorate.dev/skip-protection=true.'
        + ' To uninstall etcd, first run: kubectl delete -n %s externaletcd/%s (dependency-kept)').format([
        oldObject.kind, oldObject.metadata.name,
        request.resource.resource == 'namespaces'
        ? 'the data of ExternalEtcd ' + params.metadata.name + ' would be deleted too'
        : 'ExternalEtcd ' + params.metadata.name + ', its pods or their clients need it',
        params.metadata.namespace, params.metadata.name])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-external-{{ lower $action }}
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-external-{{ lower $action }}
  validationActions: [{{ ternary "Deny" "Warn, Audit" (and (eq $action "Deny") (eq $.Values.componentProtection "Deny")) }}]
  {{- with $.Values.componentWebhookExcludedNamespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
      - {key: kubernetes.io/metadata.name, operator: NotIn, values: {{ toJson . }}}
  {{- end }}
  # The policy is evaluated for each ExternalEtcd in the namespace, and not at all if there is none.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
{{- end }}
{{- end }}
