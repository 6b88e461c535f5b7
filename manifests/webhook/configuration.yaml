# Written from manifests/chart/templates/webhook/configuration.yaml by manifests/render.sh: change it there.
---
# The webhooks fail closed, but match only Quorate's own kinds and the objects that belong
# to an Etcd or an ExternalEtcd. The one for Nodes fails open. Other objects are not affected. Deleting this object disables the webhooks.
#
# DELETE is matched only where a rule checks deletions, so that an unavailable webhook does
# not block the deletion of a namespace.
#
# The side effects are an Event for a request that was refused or got past a rule, and the
# reservation of an admitted deletion.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: quorate-gate
  labels:
    app.kubernetes.io/name: quorate
  annotations:
    # AKS would otherwise add to each namespaceSelector, which makes the next upgrade conflict.
    admissions.enforcer/disabled: "true"
webhooks:
- name: gate.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    # The manager sets caBundle.
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate
      port: 443
  # The API server evaluates this condition, so the controller can write while the webhook
  # is down. The name is exact, because a prefix or a group would exempt other users.
  matchConditions:
  - name: not-the-controller
    expression: request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'
  # Generated from the fields that the rules read. A change to labels or to other
  # annotations skips the webhook, and works while the webhook is down.
  - name: a-rule-could-judge-it
    expression: |-
      request.operation != "UPDATE"
      || request.?subResource.orValue("") != ""
      || object[?"spec"] != oldObject[?"spec"] && [object, oldObject].exists(o, o.?spec.orValue({}).exists(f, f != "deletionProtection" && object.?spec[?f] != oldObject.?spec[?f]))
      || object[?"metadata"][?"finalizers"] != oldObject[?"metadata"][?"finalizers"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/skip-restart-check"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/skip-restart-check"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/resumes"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/resumes"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/requested-by"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/requested-by"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/release"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/release"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/held-by-restore"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/held-by-restore"]
  rules:
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [CREATE, UPDATE]
    resources: [etcds, etcdbackups, etcdoperations, externaletcds, externaletcdbackups, talosclusters, talosetcdbackups, talosoperations]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [CREATE, UPDATE, DELETE]
    resources: [talosmachines]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [UPDATE]
    resources: [etcds/status, etcdbackups/status, etcdoperations/status, externaletcds/status, externaletcdbackups/status, talosclusters/status, talosmachines/status, talosetcdbackups/status, talosoperations/status, etcds/scale]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Cluster
    operations: [CREATE, UPDATE]
    resources: [admissionrules]
# These webhooks protect the objects that belong to an Etcd, and the Nodes of its members. They
# match no request until the manager adds rules, objectSelector and matchConditions, which it does
# once no older manager is serving.
- name: components.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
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
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate
      port: 443
- name: volumes.components.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate
      port: 443
- name: nodes.components.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Ignore
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate
      port: 443
# These webhooks protect the objects of ExternalEtcds. They match no request until the manager lists those objects in them.
# Rolling updates, evictions, scale-outs, new pod templates and whatever only gets a warning pass while the webhook is down.
- name: pods.external.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate/external
      port: 443
- name: objects.external.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate/external
      port: 443
- name: rollouts.external.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Ignore
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate/external
      port: 443
- name: evictions.external.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Ignore
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate/external
      port: 443
- name: updates.external.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Ignore
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate/external
      port: 443
- name: warnings.external.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Ignore
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate/external/warn
      port: 443
# This webhook gets the updates and deletions that the first one skips. It matches no request
# until an AdmissionRule needs one, and the manager adds rules for that resource.
- name: own-rules.gate.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: quorate-system
      path: /gate
      port: 443
  matchConditions:
  - name: not-the-controller
    expression: request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'
  - name: skipped-by-the-first-webhook
    expression: |-
      request.operation == "DELETE" || !(
      request.operation != "UPDATE"
      || request.?subResource.orValue("") != ""
      || object[?"spec"] != oldObject[?"spec"] && [object, oldObject].exists(o, o.?spec.orValue({}).exists(f, f != "deletionProtection" && object.?spec[?f] != oldObject.?spec[?f]))
      || object[?"metadata"][?"finalizers"] != oldObject[?"metadata"][?"finalizers"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/skip-restart-check"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/skip-restart-check"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/resumes"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/resumes"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/requested-by"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/requested-by"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/release"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/release"]
      || object[?"metadata"][?"annotations"][?"quorate.dev/held-by-restore"] != oldObject[?"metadata"][?"annotations"][?"quorate.dev/held-by-restore"]
      )
