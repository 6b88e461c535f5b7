# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: admissionrules.quorate.dev
spec:
  group: quorate.dev
  names:
    kind: AdmissionRule
    listKind: AdmissionRuleList
    plural: admissionrules
    shortNames:
    - qrule
    singular: admissionrule
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - description: The resource that the rule applies to
      jsonPath: .spec.resource
      name: Resource
      type: string
    - description: What happens to a request that violates the rule
      jsonPath: .spec.action
      name: Action
      type: string
    - description: Whether every replica of the webhook enforces the rule
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The number of existing objects that violate the rule
      jsonPath: .status.totalViolations
      name: Violations
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          AdmissionRule is a rule of your own that Quorate's webhook enforces on one of
          Quorate's kinds. It can only add refusals, and never applies to the
          controller. Its name is its ID, which ends each of its messages.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec is the rule.
            properties:
              action:
                default: Deny
                description: action is Deny, Warn or Audit. Defaults to Deny.
                enum:
                - Deny
                - Warn
                - Audit
                type: string
              doc:
                description: doc describes the rule in one line.
                maxLength: 1024
                type: string
              exceptions:
                description: |-
                  exceptions let some requests pass this rule for a limited time. They have no
                  effect on other rules. At most 32.
                items:
                  description: |-
                    RuleException lets requests pass an AdmissionRule until it expires. It needs at
                    least one of users, groups, namespaces and names. A request must match each list
                    that is set, except that a match in either users or groups is enough.
                  properties:
                    expires:
                      description: |-
                        expires is the time from which the exception has no effect, such as
                        2030-01-07T08:00:00+01:00.
                      format: date-time
                      pattern: ^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-](0\d|1\d|2[0-3]):[0-5]\d)$
                      type: string
                    groups:
                      description: groups are exact names of the user's groups.
                      items:
                        maxLength: 340
                        minLength: 1
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    name:
                      description: name identifies the exception in events, logs and
                        audit annotations.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    names:
                      description: names are exact names of the object. Without namespaces,
                        they match in every namespace.
                      items:
                        maxLength: 253
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    namespaces:
                      description: namespaces are exact names of the object's namespace.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    reason:
                      description: reason says why the exception was granted, in one
                        line.
                      maxLength: 256
                      minLength: 1
                      type: string
                    users:
                      description: users are exact user names, such as system:serviceaccount:shop:deployer.
                      items:
                        maxLength: 340
                        minLength: 1
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - expires
                  - name
                  - reason
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              expression:
                description: |-
                  expression is a CEL expression that is true if the request is allowed. It
                  can read self, oldSelf, request, authorizer, live, facts, now and variables.
                maxLength: 8192
                minLength: 1
                type: string
              fieldPath:
                description: fieldPath is the field that a refusal names. Defaults
                  to .spec.
                maxLength: 256
                type: string
              live:
                additionalProperties:
                  description: RuleLiveRead is one object, or a list of objects, that
                    a rule reads from the API server.
                  properties:
                    name:
                      description: |-
                        name is a CEL expression that returns the name of one object. The variable
                        is null if that object does not exist. Without a name, the variable is a list.
                      maxLength: 1024
                      type: string
                    resource:
                      description: resource is the plural name of the kind to read.
                      enum:
                      - etcds
                      - etcdbackups
                      - etcdoperations
                      - talosclusters
                      - talosmachines
                      - talosetcdbackups
                      - talosoperations
                      - externaletcds
                      - externaletcdbackups
                      type: string
                    selector:
                      description: selector is a CEL expression that returns a label
                        selector for the list.
                      maxLength: 1024
                      type: string
                  required:
                  - resource
                  type: object
                description: |-
                  live names other objects in the request's namespace that the expression
                  reads as live.NAME, at most 8.
                maxProperties: 8
                type: object
              message:
                description: message tells the user what was refused and what to do,
                  in one line.
                maxLength: 1024
                minLength: 1
                type: string
              messageExpression:
                description: |-
                  messageExpression is a CEL expression that returns a more specific message.
                  If it fails, message is used.
                maxLength: 8192
                type: string
              namespaceSelector:
                description: |-
                  namespaceSelector limits the rule to the namespaces with matching labels.
                  By default the rule applies in all namespaces.
                properties:
                  matchExpressions:
                    description: matchExpressions lists at most 32 further requirements.
                    items:
                      description: NamespaceRequirement is a requirement on one label
                        of a namespace.
                      properties:
                        key:
                          description: key is the label.
                          maxLength: 316
                          type: string
                        operator:
                          description: operator is In, NotIn, Exists or DoesNotExist.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: values are what the operator compares the label
                            with. At most 256.
                          items:
                            maxLength: 63
                            type: string
                          maxItems: 256
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      description: LabelValue is the value of a label.
                      maxLength: 63
                      type: string
                    description: matchLabels are labels that the namespace must have,
                      at most 32.
                    maxProperties: 32
                    type: object
                type: object
              operations:
                description: |-
                  operations lists the operations that the rule applies to. Defaults to
                  UPDATE if the expression mentions oldSelf, and otherwise to CREATE and
                  UPDATE. An UPDATE includes a request to the scale subresource.
                items:
                  enum:
                  - CREATE
                  - UPDATE
                  - DELETE
                  type: string
                maxItems: 3
                type: array
                x-kubernetes-list-type: set
              reason:
                description: reason is the type of the field error. Defaults to FieldValueForbidden.
                enum:
                - FieldValueInvalid
                - FieldValueForbidden
                - FieldValueRequired
                type: string
              resource:
                description: resource is the plural name of the kind that the rule
                  applies to.
                enum:
                - etcds
                - etcdbackups
                - etcdoperations
                - talosclusters
                - talosmachines
                - talosetcdbackups
                - talosoperations
                - externaletcds
                - externaletcdbackups
                type: string
              variables:
                description: |-
                  variables name parts of expression and messageExpression, which read them as
                  variables.NAME. A variable can read those before it, and is evaluated only
                  when it is first read. Its cost counts once towards the rule's limit. The
                  names and selectors of live cannot read variables. At most 32.
                items:
                  description: RuleVariable is a named expression of an AdmissionRule.
                  properties:
                    expression:
                      description: expression is a CEL expression of any type.
                      maxLength: 2048
                      minLength: 1
                      type: string
                    name:
                      description: name is a CEL identifier, such as healthyVoters.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - expression
                  - name
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
            required:
            - expression
            - message
            - resource
            type: object
          status:
            default:
              observedGeneration: -1
            description: |-
              status reports where the rule is enforced, and which objects violate it.
              Read-only.
            properties:
              conditions:
                description: |-
                  conditions describe the state of the rule. Ready: every replica of the
                  webhook enforces it. Audited: the existing objects were checked.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              exceptions:
                description: |-
                  exceptions lists those of spec.exceptions that have not expired. It is
                  updated every five seconds.
                items:
                  description: |-
                    RuleException lets requests pass an AdmissionRule until it expires. It needs at
                    least one of users, groups, namespaces and names. A request must match each list
                    that is set, except that a match in either users or groups is enough.
                  properties:
                    expires:
                      description: |-
                        expires is the time from which the exception has no effect, such as
                        2030-01-07T08:00:00+01:00.
                      format: date-time
                      pattern: ^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-](0\d|1\d|2[0-3]):[0-5]\d)$
                      type: string
                    groups:
                      description: groups are exact names of the user's groups.
                      items:
                        maxLength: 340
                        minLength: 1
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    name:
                      description: name identifies the exception in events, logs and
                        audit annotations.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    names:
                      description: names are exact names of the object. Without namespaces,
                        they match in every namespace.
                      items:
                        maxLength: 253
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    namespaces:
                      description: namespaces are exact names of the object's namespace.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    reason:
                      description: reason says why the exception was granted, in one
                        line.
                      maxLength: 256
                      minLength: 1
                      type: string
                    users:
                      description: users are exact user names, such as system:serviceaccount:shop:deployer.
                      items:
                        maxLength: 340
                        minLength: 1
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - expires
                  - name
                  - reason
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              observedGeneration:
                description: |-
                  observedGeneration is the metadata.generation that the conditions and the
                  violations reflect. A value below 1 means that the manager has not seen the
                  rule yet.
                format: int64
                minimum: -1
                type: integer
              replicas:
                description: replicas has one entry from each replica of the webhook.
                items:
                  description: RuleReplica reports whether one replica of the webhook
                    enforces a rule.
                  properties:
                    enforced:
                      description: |-
                        enforced is false if the replica could not compile the rule. The replica then
                        treats each request for the rule's resource as a violation.
                      type: boolean
                    message:
                      description: message is the compiler's error.
                      maxLength: 1024
                      type: string
                    name:
                      description: name is the name of the replica's pod.
                      maxLength: 253
                      type: string
                    observedGeneration:
                      description: observedGeneration is the generation of the rule
                        that the replica has loaded.
                      format: int64
                      minimum: 0
                      type: integer
                  required:
                  - enforced
                  - name
                  - observedGeneration
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              totalViolations:
                description: |-
                  totalViolations is the number of existing objects that violate the rule. It
                  is updated every minute.
                format: int32
                minimum: 0
                type: integer
              violations:
                description: violations lists the first 50 of those objects.
                items:
                  description: RuleViolation is an existing object that violates a
                    rule.
                  properties:
                    message:
                      description: message is the rule's message, or the error of
                        its evaluation.
                      maxLength: 1024
                      type: string
                    name:
                      description: name is the object's name.
                      maxLength: 253
                      type: string
                    namespace:
                      description: namespace is the object's namespace.
                      maxLength: 63
                      type: string
                  required:
                  - message
                  - name
                  - namespace
                  type: object
                maxItems: 50
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
