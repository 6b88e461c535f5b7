# Written from manifests/chart/templates/webhook/configuration.yaml by manifests/render.sh: change it there.
---
# The webhooks fail closed, but only for Quorate's own kinds and for the objects that an Etcd
# is made of. Nobody else's objects wait for them. Deleting this object turns them off.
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
      namespace: quorate-system
      path: /gate
      port: 443
  # Evaluated in the API server: the controller's own writes go on while the
  # webhook is down. An exact name, for a prefix or a group would let others pass.
  matchConditions:
  - name: not-the-controller
    expression: request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'
  # Generated from what the rules read. A change of labels, or of other annotations,
  # needs no round trip, and passes while the webhook is down.
  - name: a-rule-could-judge-it
    expression: |-
      request.operation != "UPDATE"
      || request.?subResource.orValue("") != ""
      || object[?"spec"] != oldObject[?"spec"]
      || object[?"metadata"][?"finalizers"] != oldObject[?"metadata"][?"finalizers"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/resumes"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/resumes"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/requested-by"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/requested-by"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/release"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/release"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/held-by-restore"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/held-by-restore"]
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
# These two protect the objects that an Etcd is made of. They match no request until the manager
# adds rules, objectSelector and matchConditions, which it does once no older manager serves.
- name: components.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: None
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate
      port: 443
- name: scale.components.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: None
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate
      port: 443
