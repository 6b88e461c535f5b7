# Each request is the base of a family with up to three changes. A change sets a path to one of its
# values, or removes it for the value ABSENT. The first request of a family, its probe, has the
# changes under probe, which the API server refuses once it enforces rules.yaml.
- name: pods
  count: 450
  resource: pods
  base:
    apiVersion: v1
    kind: Pod
    metadata: {namespace: check-prod}
    spec: {containers: [{name: a, image: "a:1", args: [a], livenessProbe: {exec: {command: [a]}}}]}
  probe: {spec.containers.0.livenessProbe: null}
  changes:
    <<: &metadata
      metadata.namespace: [check-prod, check-test, check-free]
      metadata.labels: [null, {}, {team: a}, {team: null}, {team: 1.2}, {a b: c}, {team: "-"}]
      metadata.annotations: [null, {a: b}, {a: true}, {a/b/c: d}]
      metadata.name: [Upper, a_b, ABSENT]
      metadata.generateName: [a-, A-]
    kind: [Pod, Pod, Pdo]
    spec.containers.0.livenessProbe: [null, ABSENT, {tcpSocket: {port: 80}}, {tcpSocket: {port: true}}]
    spec.containers.0.env: [null, [], [{name: A, value: b}], [{name: A, value: ""}], [{name: A, value: null}], [{name: A, value: 80}]]
    spec.containers.0.args: [null, [], [b], b, [1]]
    spec.containers.0.stdin: [false, true, null, "true"]
    spec.containers.0.resources: [null, {}, {limits: {}}, {limits: {cpu: 1}}, {limits: {cpu: 2}}, {limits: {cpu: 2000m}}, {limits: {cpu: 0.5}}, {limits: {memory: 1GB}}]
    spec.containers.0.image: [a, "a:2"]
    spec.containers.0.ports: [[], [{containerPort: 80}], [{containerPort: 99999}], [{containerPort: 4294967376}], [{containerport: 80}]]
- name: deployments
  count: 200
  resource: deployments
  base:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {namespace: check-prod}
    spec:
      replicas: 2
      selector: {matchLabels: {app: a}}
      template: {metadata: {labels: {app: a}}, spec: {containers: [{name: a, image: "a:1"}]}}
  probe: {spec.replicas: 3}
  changes:
    metadata.namespace: [check-prod, check-test, check-free]
    apiVersion: [apps/v1, apps/v1, apps/v1beta2, extensions/v1beta1, apps/v2, v1]
    spec.replicas: [null, 0, 3, 3, 4, 5, 5, "2", 1.5]
    spec.selector: [null, {matchLabels: {app: a}}]
    spec.strategy: [null, {}, {rollingUpdate: {maxSurge: 1}}, {rollingUpdate: {maxSurge: []}}]
- name: secrets
  count: 150
  resource: secrets
  base: {apiVersion: v1, kind: Secret, metadata: {namespace: check-prod}}
  probe: {data: {token: YQ==}}
  changes:
    <<: *metadata
    data: [null, {}, {token: YQ==}, {token: YQ==}, {a: YQ==}, {a: "no base64"}]
    stringData: [null, {token: a}, {token: a}, {a: 1}]
- name: tickets
  count: 200
  resource: tickets
  base: &ticket {apiVersion: check.example.org/v1, kind: Ticket, metadata: {namespace: check-free}, spec: {max: 5}}
  probe: {spec.max: 500}
  changes:
    <<: *metadata
    spec.min: [null, 1, 9, "1"]
    spec.max: [null, 1, 50, 500]
    spec.copies: [1, -1]
    spec.tags: [null, [], [a, b], [a, a]]
    spec.mx: [1]
    spec.template: [{apiVersion: v1, kind: A}, {kind: A}, {apiVersion: v1, kind: A, metadata: {nam: a}}, {apiVersion: v1, kind: A, metadata: {labels: {a: 1}}}]
    status: [{copies: 1}, {copies: a}, {copy: 1}]
# The old objects are stored while the CRD accepts anything.
- name: updates
  count: 350
  resource: tickets
  isUpdate: true
  base: *ticket
  changes:
    spec.min: [ABSENT, 1, 3, 9]
    spec.max: [5, 50, 500, 501]
    spec.class: [ABSENT, gold, bronze, iron]
    spec.owner: [ABSENT, alice, root, much-too-long]
    spec.tags: [ABSENT, [a, b], [a, a], [b, b]]
    metadata.labels: [{team: a}]
- name: policies
  count: 300
  resource: validatingadmissionpolicies
  base:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata: {}
    spec:
      variables: [{name: a, expression: "1"}]
      matchConstraints:
        resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments]}]
      validations: [{expression: "true"}]
  changes:
    spec.failurePolicy: [Fail, Ignore, ignore]
    spec.paramKind: [{apiVersion: v1, kind: ConfigMap}, {apiVersion: a.example.org/v1, kind: A}, {kind: A}, {apiVersion: v1}, {apiVersion: a/b/c, kind: A}, {apiVersion: V1, kind: A}]
    spec.variables.0.name: [b, my-var, in, _b, ""]
    spec.variables.0.expression: [object, "1 +", "", variables.a]
    spec.matchConditions:
    - [{name: a, expression: "true"}]
    - [{name: a b, expression: "true"}]
    - [{name: a, expression: "1"}]
    - [{name: a, expression: "true"}, {name: a, expression: "true"}]
    - [{name: a, expression: variables.a == 1}]
    spec.auditAnnotations: [[{key: a, valueExpression: "'a'"}], [{key: a/b, valueExpression: "'a'"}], [{key: a, valueExpression: "1"}], [{key: a}]]
    spec.validations: [[], [{expression: "false"}]]
    spec.validations.0.expression: [variables.a == 1, object.a <=, "1", " ", params.a == 1, "true\n&& true", "authorizer.path('/').check('get').allowed()"]
    spec.validations.0.message: [a, "a\n", "a\nb", " "]
    spec.validations.0.messageExpression: ["'a'", "1", " ", "authorizer.path('/').check('get').reason()"]
    spec.validations.0.reason: [Forbidden, Invalid, Unauthorized, forbidden]
    spec.matchConstraints.matchPolicy: [Exact, Equivalent, exact]
    spec.matchConstraints.namespaceSelector: &selectors [{}, {matchLabels: {a: b}}, {matchLabels: {a b: c}}, {matchExpressions: [{key: a, operator: In}]}, {matchExpressions: [{key: a, operator: exists}]}]
    spec.matchConstraints.excludeResourceRules: [[], [{resources: [pods]}]]
    spec.matchConstraints.resourceRules.0.operations: [ABSENT, [create], ["*"], ["*", CREATE], [UPDATE, CONNECT], [PATCH]]
    spec.matchConstraints.resourceRules.0.apiGroups: [[], [""], ["*"], ["*", apps]]
    spec.matchConstraints.resourceRules.0.apiVersions: [[], [""], ["*"], [v1, v2]]
    spec.matchConstraints.resourceRules.0.resources: [[], [""], [Deployment], ["*", pods], [pods, "*"], ["*", pods/log], ["*/*", pods], [pods/*, pods/log], [pods/log, pods/*], ["*/log", pods/log]]
    spec.matchConstraints.resourceRules.0.resourceNames: [[a], [a, a], [a/b]]
    spec.matchConstraints.resourceRules.0.scope: ["*", Cluster, namespaced]
- name: bindings
  count: 200
  resource: validatingadmissionpolicybindings
  base:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    metadata: {}
    spec: {policyName: check-pods, validationActions: [Deny]}
  changes:
    spec.policyName: [check-secrets, check-replicas, ABSENT, Check]
    spec.validationActions: [ABSENT, [], [deny], [Warn, Audit], [Audit], [Deny, Warn], [Deny, Deny], Deny]
    spec.paramRef:
    - {name: a, parameterNotFoundAction: Deny}
    - {selector: {}, namespace: a, parameterNotFoundAction: Allow}
    - {name: a}
    - {name: a, parameterNotFoundAction: deny}
    - {name: a, selector: {}, parameterNotFoundAction: Deny}
    - {name: a/b, parameterNotFoundAction: Deny}
    - {name: a, namespace: A_, parameterNotFoundAction: Deny}
    - {parameterNotFoundAction: Deny}
    spec.matchResources.objectSelector: *selectors
    spec.matchResources.resourceRules: [[], [{operations: [CREATE]}], [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]]
- name: crds
  count: 150
  resource: customresourcedefinitions
  base:
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: things.other.example.org}
    spec:
      group: other.example.org
      scope: Namespaced
      names: {kind: Thing, plural: things}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
  changes:
    metadata.name: [things.other.example.org, thing.other.example.org]
    spec.scope: [Cluster, Cluster, namespaced]
    spec.names.shortNames: [[], [th], [Th]]
    spec.versions.0.storage: [true, false]
    spec.versions.0.subresources: [null, {status: {}}, {scale: {specReplicasPath: replicas}}]
    spec.versions.0.schema.openAPIV3Schema.properties.a:
    - {type: integer, default: 1}
    - {type: integer, default: one}
    - {type: integer, maximun: 1}
    - {type: array}
    - {}
    - {type: integer, x-kubernetes-validations: [{rule: self > 0}]}
    - {type: integer, x-kubernetes-validations: [{rule: self.a > 0}]}
    - {type: array, items: {type: string}, x-kubernetes-validations: [{rule: "self.all(a, self.all(b, a.contains(b)))"}]}
