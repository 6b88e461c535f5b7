# What both the API server and policy check are given. The policies select only these namespaces.
{apiVersion: v1, kind: Namespace, metadata: {name: check-prod, labels: {check: prod}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: check-test, labels: {check: test}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: check-free}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: tickets.check.example.org}
spec:
  group: check.example.org
  scope: Namespaced
  names: {kind: Ticket, plural: tickets}
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
      scale: {specReplicasPath: .spec.copies, statusReplicasPath: .status.copies}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          status: {type: object, properties: {copies: {type: integer}}}
          spec:
            type: object
            required: [max]
            x-kubernetes-validations:
            - {rule: self.min <= self.max, message: min exceeds max}
            - {rule: self.min >= oldSelf.min, message: min cannot be lowered}
            properties:
              min: {type: integer, default: 2}
              max: {type: integer, maximum: 100}
              copies: {type: integer}
              class: {type: string, enum: [gold, silver]}
              owner: {type: string, maxLength: 8, x-kubernetes-validations: [{rule: "self != 'root'"}]}
              tags: {type: array, x-kubernetes-list-type: set, items: {type: string}}
              template: {type: object, x-kubernetes-embedded-resource: true, x-kubernetes-preserve-unknown-fields: true}
---
# The limit is the default of spec.min.
{apiVersion: check.example.org/v1, kind: Ticket, metadata: {name: limits, namespace: check-prod}, spec: {max: 9}}
---
{apiVersion: check.example.org/v1, kind: Ticket, metadata: {name: limits, namespace: check-test}, spec: {min: 4, max: 9}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: check-pods}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations:
  - {expression: "object.spec.containers.all(c, has(c.livenessProbe))", message: ask the authorizer team for a probe}
  - {expression: "object.spec.containers.all(c, !has(c.env) || c.env.all(e, has(e.value)))"}
  - {expression: "object.spec.containers.all(c, has(c.args) && !has(c.stdin))"}
  - {expression: "object.spec.containers.all(c, !has(c.resources.limits) || c.resources.limits.all(r, c.resources.limits[r] != '2'))"}
  - {expression: "object.spec.containers.all(c, c.?imagePullPolicy.orValue('') != 'Always')", message: a default}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: check-pods}
spec:
  policyName: check-pods
  validationActions: [Deny]
  matchResources: {namespaceSelector: {matchLabels: {check: prod}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: check-replicas}
spec:
  paramKind: {apiVersion: check.example.org/v1, kind: Ticket}
  matchConstraints:
    namespaceSelector: {matchExpressions: [{key: check, operator: Exists}]}
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments]}]
  validations:
  - {expression: "object.spec.?replicas.orValue(1) <= params.spec.min", message: too many}
  - {expression: "object.metadata.generation == 1"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: check-replicas}
spec:
  policyName: check-replicas
  validationActions: [Deny]
  paramRef: {name: limits, parameterNotFoundAction: Deny}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: check-secrets}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [secrets]}]
  validations:
  - {expression: "!object.?data.?token.hasValue() || namespaceObject.metadata.labels.check == 'test'", message: no tokens}
  - {expression: "!has(object.metadata.generation)"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: check-secrets}
spec:
  policyName: check-secrets
  validationActions: [Deny]
  matchResources:
    namespaceSelector: {matchExpressions: [{key: check, operator: In, values: [prod, test]}]}
    objectSelector: {matchExpressions: [{key: team, operator: DoesNotExist}]}
