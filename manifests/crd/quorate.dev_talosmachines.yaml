# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: talosmachines.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: TalosMachine
    listKind: TalosMachineList
    plural: talosmachines
    shortNames:
    - tm
    singular: talosmachine
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The machine's TalosCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: controlplane or worker
      jsonPath: .spec.role
      name: Role
      type: string
    - description: Whether the machine is approved
      jsonPath: .spec.approved
      name: Approved
      type: boolean
    - description: Whether the Talos API, the Node and the etcd member are healthy
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The progress of a deletion
      jsonPath: .status.conditions[?(@.type=="Removal")].reason
      name: Removal
      type: string
    - description: The machine's Node
      jsonPath: .status.nodeName
      name: Node
      type: string
    - description: The address at which the Talos API last responded
      jsonPath: .status.address
      name: Address
      priority: 1
      type: string
    - description: The machine's etcd member ID
      jsonPath: .status.etcdMember.id
      name: Member
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          TalosMachine is a machine of a TalosCluster. Deleting it removes its etcd
          member first. Deletion requires the annotation
          quorate.dev/allow-delete=true, and is rejected if the cluster would lose
          quorum or have fewer control plane nodes than it declares.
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
            description: spec is the desired state of the machine.
            properties:
              approved:
                default: false
                description: |-
                  approved accepts the machine as part of the cluster. Only approved control
                  plane nodes are counted and used to manage etcd. Defaults to false.
                type: boolean
              clusterRef:
                description: clusterRef names the machine's TalosCluster. Immutable.
                properties:
                  name:
                    description: name is the name of the referenced object.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              endpoint:
                description: |-
                  endpoint is the hostname or IP address of the Talos machine API, such as
                  192.0.2.11. Add a port if it is not 50000. The controller tries
                  status.address first.
                maxLength: 300
                minLength: 1
                pattern: ^[-A-Za-z0-9._:\[\]]+$
                type: string
              hostname:
                description: |-
                  hostname is the machine's hostname. Defaults to the hostname that Talos
                  reports.
                maxLength: 253
                pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                type: string
              role:
                description: role is controlplane or worker. Immutable.
                enum:
                - controlplane
                - worker
                type: string
            required:
            - clusterRef
            - endpoint
            - role
            type: object
            x-kubernetes-validations:
            - fieldPath: .clusterRef
              message: 'Moving a machine to another cluster is refused: its etcd member
                and its credentials belong to the current cluster. Delete this TalosMachine
                and create one in the other cluster. (machine-cluster-immutable)'
              reason: FieldValueForbidden
              rule: self.clusterRef.name == oldSelf.clusterRef.name
            - fieldPath: .role
              message: 'Changing a machine''s role is refused: a control plane node
                runs an etcd member and a worker does not. Delete this TalosMachine
                and create one with the new role. (machine-role-immutable)'
              reason: FieldValueForbidden
              rule: self.role == oldSelf.role
          status:
            description: status is the observed state of the machine. Read-only.
            properties:
              address:
                description: |-
                  address is the hostname or IP address at which the Talos machine API last
                  responded.
                maxLength: 300
                type: string
              clusterEndpoint:
                description: |-
                  clusterEndpoint is the IP address to which a control plane node resolves
                  its cluster endpoint. It is unset if there are several, or if the node
                  does not respond.
                maxLength: 64
                type: string
              conditions:
                description: |-
                  conditions describe the state of the machine. Ready: its Talos API
                  responds, its Node is Ready and, on a control plane node, its etcd member
                  is healthy. Removal: the progress of a deletion. RebootRequired: the
                  machine needs a manual reboot. WrongVoters: etcd on the machine counts other
                  voters than its member list has; Unknown if that cannot be checked.
                  Reconciling and Stalled are present only while True.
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
              etcdAddress:
                description: |-
                  etcdAddress is the IP address that a control plane node's etcd advertises.
                  Quorate connects to it if address does not accept connections on port 2379.
                maxLength: 64
                type: string
              etcdMember:
                description: |-
                  etcdMember is the machine's etcd member, recorded while it was healthy. It
                  is not set for workers.
                properties:
                  id:
                    description: id is the member ID.
                    maxLength: 16
                    minLength: 1
                    pattern: ^[1-9a-f][0-9a-f]*$
                    type: string
                  peerURLs:
                    description: peerURLs are the member's peer URLs, at most 5.
                    items:
                      description: URL is an HTTP or HTTPS URL with a host and a port,
                        and no path.
                      maxLength: 300
                      minLength: 1
                      pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                      type: string
                    maxItems: 5
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - id
                type: object
              nodeName:
                description: nodeName is the name of the machine's Node.
                maxLength: 253
                type: string
              nodeSystemUUID:
                description: |-
                  nodeSystemUUID is the Node's status.nodeInfo.systemUUID, recorded when the
                  Node was identified as this machine. It identifies the Node if the machine
                  later becomes unreachable.
                maxLength: 253
                type: string
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                minimum: 0
                type: integer
              observedReconcileRequest:
                description: |-
                  observedReconcileRequest is the value of the
                  quorate.dev/reconcile-requested annotation at the last complete reconcile.
                maxLength: 253
                type: string
              problems:
                description: |-
                  problems has the identity, the severity and the parts of the messages in
                  conditions, at most 16. A message without an entry is complete in itself.
                items:
                  description: |-
                    Problem is something that is wrong or in progress. It has the parts of a
                    message, so that a program can present them without parsing the message.
                  properties:
                    cause:
                      description: cause says briefly what is wrong.
                      maxLength: 4096
                      type: string
                    code:
                      description: code is that of the entry of an Etcd's lastErrors
                        that has this message.
                      maxLength: 63
                      pattern: ^ERR_[A-Z0-9]+(_[A-Z0-9]+)*$
                      type: string
                    conditions:
                      description: conditions are the types of the conditions that
                        have this message.
                      items:
                        maxLength: 316
                        type: string
                      maxItems: 20
                      type: array
                      x-kubernetes-list-type: atomic
                    detail:
                      description: |-
                        detail is the evidence for the cause, such as what Kubernetes reports about
                        each pod.
                      maxLength: 4096
                      type: string
                    id:
                      description: |-
                        id identifies the problem within one object. It is usually an error code,
                        the type of a warning condition, or the reason of any other condition.
                        Entries with the same id describe the same problem in different words.
                      maxLength: 1024
                      type: string
                    lastOperation:
                      description: |-
                        lastOperation is true if an Etcd's lastOperation has this message for the
                        work in progress.
                      type: boolean
                    message:
                      description: |-
                        message is the text with which the conditions and the rest of the status
                        report this problem. It joins the other fields.
                      maxLength: 4096
                      type: string
                    risk:
                      description: risk says what fails, or can be lost, while the
                        problem lasts.
                      maxLength: 4096
                      type: string
                    severity:
                      description: |-
                        severity is Critical if the cluster accepts no writes, Warning if a person
                        should check the problem, and Info for work in progress.
                      enum:
                      - Critical
                      - Warning
                      - Info
                      type: string
                    steps:
                      description: |-
                        steps say what to do, in order, at most 32. Stop when the problem is gone,
                        because a later step may give up data.
                      items:
                        description: ProblemStep is one step towards the resolution
                          of a problem.
                        properties:
                          command:
                            description: |-
                              command carries out the step in a POSIX shell. Run it only under the
                              conditions that the text names.
                            maxLength: 4096
                            type: string
                          text:
                            description: text says what to do, and under which conditions.
                            maxLength: 4096
                            type: string
                        required:
                        - text
                        type: object
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - cause
                  - message
                  type: object
                maxItems: 16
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
