# The gate. It fails closed, for our own resources alone: pods, secrets, leases
# and nodes never wait for it. Deleting this object is the way out when it must be.
#
# DELETE stands only where a rule judges deletions: a dead webhook must not hold
# a namespace that is being deleted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: quorate-gate
  labels:
    app.kubernetes.io/name: quorate
webhooks:
- name: gate.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: None
  timeoutSeconds: 5
  clientConfig:
    # The manager keeps caBundle.
    service:
      name: quorate-webhook
      namespace: {{ .Release.Namespace }}
      path: /gate
      port: 443
  # Evaluated in the API server: the controller's own writes go on while the
  # webhook is down. An exact name, for a prefix or a group would let others pass.
  matchConditions:
  - name: not-the-controller
    expression: request.userInfo.username != 'system:serviceaccount:{{ .Release.Namespace }}:quorate-controller'
  # Generated from what the rules read. A change of labels, or of other annotations,
  # needs no round trip, and passes while the webhook is down.
  - name: a-rule-could-judge-it
    expression: |-
      {{- .Files.Get "files/condition.cel" | trim | nindent 6 }}
  rules:
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [CREATE, UPDATE]
    resources: [etcds, etcdbackups, etcdoperations, talosclusters, talosetcdbackups, talosoperations]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [CREATE, UPDATE, DELETE]
    resources: [talosmachines]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [UPDATE]
    resources: [etcds/status, etcdbackups/status, etcdoperations/status, talosclusters/status, talosmachines/status, talosetcdbackups/status, talosoperations/status, etcds/scale]
