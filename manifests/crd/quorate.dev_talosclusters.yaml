# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: talosclusters.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: TalosCluster
    listKind: TalosClusterList
    plural: talosclusters
    shortNames:
    - tc
    singular: taloscluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The desired number of control plane nodes
      jsonPath: .spec.controlPlane.count
      name: Control Planes
      type: integer
    - description: Whether enough voters are healthy to commit writes
      jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - description: The change in progress
      jsonPath: .status.lock.operation
      name: Operation
      type: string
    - description: Whether the cluster matches its spec
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The problem that blocks progress
      jsonPath: .status.conditions[?(@.type=="Stalled")].message
      name: Waiting For
      priority: 1
      type: string
    - description: The cluster's Kubernetes API
      jsonPath: .spec.endpoint
      name: Endpoint
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          TalosCluster represents the etcd of a Kubernetes cluster that runs on
          Talos Linux. It declares the number of control plane nodes and reports the
          health of etcd.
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
            description: spec is the desired state of the cluster.
            properties:
              controlPlane:
                description: controlPlane describes the control plane nodes, which
                  run etcd.
                properties:
                  count:
                    description: |-
                      count is the number of control plane nodes: 1, 3 or 5. An even number
                      tolerates no more failures than the odd number below it. To shrink the
                      control plane, lower the count first, from 5 to 3 or from 3 to 1, and then
                      delete the TalosMachines.
                    format: int32
                    maximum: 5
                    minimum: 1
                    type: integer
                required:
                - count
                type: object
                x-kubernetes-validations:
                - fieldPath: .count
                  message: 'This control plane count is refused: 2 or 4 etcd members
                    tolerate no more failures than 1 or 3, and a cluster of 2 needs
                    both members for quorum. Choose 1, 3 or 5. (control-plane-count)'
                  messageExpression: '''A control plane count of %d is refused: an
                    even number of etcd members tolerates no more failures than one
                    member fewer, and a cluster of 2 needs both for quorum. Choose
                    1, 3 or 5. (control-plane-count)''.format([self.count])'
                  reason: FieldValueInvalid
                  rule: self.count in [1, 3, 5]
                - fieldPath: .count
                  message: 'Lowering the control plane count by more than one step
                    is refused: the cluster must have quorum after each step. Lower
                    it from 5 to 3, delete two machines, then lower it to 1. (count-one-step-down)'
                  messageExpression: '''Lowering the control plane count from %d to
                    %d in one step is refused: the cluster must have quorum after
                    each step. Lower it from 5 to 3, delete two machines, then lower
                    it to 1. (count-one-step-down)''.format([oldSelf.count, self.count])'
                  reason: FieldValueForbidden
                  rule: oldSelf.count - self.count <= 2
              defragmentation:
                description: |-
                  defragmentation returns unused space in etcd's database files to the
                  disks. It is off by default.
                properties:
                  schedule:
                    description: |-
                      schedule is a five-field cron expression in UTC, or @hourly, @daily or
                      @weekly. With a schedule, a full database is also defragmented at once.
                    maxLength: 100
                    pattern: ^(@hourly|@daily|@weekly|[^\s@]+(\s+[^\s]+){4})$
                    type: string
                type: object
              endpoint:
                description: |-
                  endpoint is the URL of the cluster's Kubernetes API, such as
                  https://k8s.example.com:6443.
                maxLength: 300
                minLength: 1
                pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                type: string
              secretsBundleRef:
                description: |-
                  secretsBundleRef names the Secret that contains the Talos secrets bundle,
                  as YAML, under the key "bundle".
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
            required:
            - controlPlane
            - endpoint
            - secretsBundleRef
            type: object
          status:
            description: status is the observed state of the cluster. Read-only.
            properties:
              alarms:
                description: |-
                  alarms lists etcd's active alarms: NOSPACE and CORRUPT. etcd rejects
                  writes while it has one.
                items:
                  maxLength: 32
                  type: string
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              clusterID:
                description: clusterID is the etcd cluster ID.
                maxLength: 16
                minLength: 1
                pattern: ^[1-9a-f][0-9a-f]*$
                type: string
              completedOperations:
                description: |-
                  completedOperations lists two hashes for each of the last 16
                  operations that replaced the cluster. An operation with a listed hash does
                  not run again.
                items:
                  maxLength: 16
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: |-
                  conditions describe the state of the cluster. Quorate: enough voting
                  members are healthy to commit writes. Ready: the cluster matches its spec.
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
              defragmentation:
                description: defragmentation describes the latest defragmentation.
                properties:
                  endedAt:
                    description: endedAt is when it completed or failed. It is unset
                      while it runs.
                    format: date-time
                    type: string
                  failure:
                    description: failure is why the defragmentation stopped early.
                    maxLength: 1024
                    type: string
                  members:
                    description: |-
                      members lists the IDs of the members whose defragmentation has started, in
                      order.
                    items:
                      description: |-
                        HexID is an etcd member or cluster ID: lower-case hexadecimal without 0x and
                        without leading zeros, as etcdctl prints it.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    maxItems: 50
                    type: array
                    x-kubernetes-list-type: atomic
                  nextAt:
                    description: nextAt is when the schedule is next due.
                    format: date-time
                    type: string
                  observedRequest:
                    description: |-
                      observedRequest is the value that the quorate.dev/defragment-requested
                      annotation had when the defragmentation started.
                    maxLength: 253
                    type: string
                  startedAt:
                    description: startedAt is when the defragmentation started.
                    format: date-time
                    type: string
                  waiting:
                    description: waiting is why a due or running defragmentation does
                      not proceed.
                    maxLength: 32768
                    type: string
                type: object
              lock:
                description: lock identifies the change in progress, if any.
                properties:
                  acquiredAt:
                    description: acquiredAt is when the lock was acquired.
                    format: date-time
                    type: string
                  holder:
                    description: |-
                      holder is the stable identity of the lock's holder, which reacquires the
                      lock after a restart.
                    maxLength: 316
                    minLength: 1
                    type: string
                  operation:
                    description: operation describes the change, such as "remove talosmachine
                      cp-2".
                    maxLength: 316
                    type: string
                required:
                - acquiredAt
                - holder
                - operation
                type: object
              members:
                description: members lists the members in etcd's member list, at most
                  16.
                items:
                  description: EtcdMember is an entry of etcd's member list.
                  properties:
                    databaseSize:
                      description: |-
                        databaseSize is the database size in bytes that the member last reported.
                        It is updated only when it changes by more than both 1 MiB and 5%.
                      format: int64
                      minimum: 0
                      type: integer
                    healthy:
                      description: |-
                        healthy is true if the member responded, had a leader and has no CORRUPT
                        alarm.
                      type: boolean
                    id:
                      description: id is the member ID.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    leader:
                      description: leader is true if the member was the leader when
                        the list was read.
                      type: boolean
                    name:
                      description: |-
                        name is the member's name. It is empty for a member that was added but has
                        not started yet.
                      maxLength: 253
                      type: string
                    role:
                      description: role is voter or learner. Only voters count towards
                        quorum.
                      enum:
                      - voter
                      - learner
                      type: string
                    started:
                      description: started is true once the member has published its
                        client URLs.
                      type: boolean
                    unhealthySince:
                      description: |-
                        unhealthySince is when the member was first observed to be unhealthy. It
                        is unset while the member is healthy.
                      format: date-time
                      type: string
                    version:
                      description: version is the etcd version that the member last
                        reported.
                      maxLength: 16
                      pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                      type: string
                    volumeDeleted:
                      description: |-
                        volumeDeleted is true if the member's PersistentVolume is Terminating or
                        gone, and for an ExternalEtcd also if its PVC is Terminating. A TalosCluster
                        does not report it.
                      type: boolean
                  required:
                  - healthy
                  - id
                  - leader
                  - name
                  - role
                  - started
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - id
                x-kubernetes-list-type: map
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                minimum: 0
                type: integer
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
              removedMembers:
                description: |-
                  removedMembers is the ledger of removed members, at most 64. A removed
                  member that rejoins with its old data is removed again.
                items:
                  description: |-
                    RemovedMember is an entry in the ledger of removed members. A member in
                    the ledger can never rejoin with its old data. Entries are matched by id
                    and clusterID, never by name, and are pruned once the member's volume is
                    gone.
                  properties:
                    at:
                      description: at is when the entry reached its current state.
                      format: date-time
                      type: string
                    clusterID:
                      description: clusterID is the ID of the etcd cluster that the
                        member was removed from.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    id:
                      description: id is the ID of the removed member.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    name:
                      description: name is the member's name, for information only.
                      maxLength: 253
                      type: string
                    peerURLs:
                      description: |-
                        peerURLs are the member's peer URLs, at most 5. They identify a Talos node
                        that rejoins with a new member ID after a reboot. They are not set for an
                        Etcd.
                      items:
                        description: URL is an HTTP or HTTPS URL with a host and a
                          port, and no path.
                        maxLength: 300
                        minLength: 1
                        pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                        type: string
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: atomic
                    state:
                      description: |-
                        state is intended until etcd's member list shows that the member is gone,
                        and then confirmed.
                      enum:
                      - intended
                      - confirmed
                      type: string
                  required:
                  - at
                  - clusterID
                  - id
                  - state
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - clusterID
                - id
                x-kubernetes-list-type: map
              restoreEpoch:
                description: |-
                  restoreEpoch identifies the cluster's latest restore by its start time, in
                  Unix milliseconds. Unfinished work from before that restore is held until
                  a user releases it.
                format: int64
                minimum: 0
                type: integer
              restoreMarker:
                description: |-
                  restoreMarker identifies the restore marker that was written when a
                  restore last paused or ended. An older marker that is put back into the
                  object store is ignored.
                properties:
                  ended:
                    description: ended is true if the restore was completed or abandoned.
                    type: boolean
                  epoch:
                    description: epoch identifies the restore by its start time, in
                      Unix milliseconds.
                    format: int64
                    minimum: 0
                    type: integer
                  sequence:
                    description: sequence increases each time the marker is written.
                    format: int64
                    minimum: 0
                    type: integer
                required:
                - epoch
                - sequence
                type: object
              space:
                description: space is the size of etcd's database.
                properties:
                  inUse:
                    anyOf:
                    - type: integer
                    - type: string
                    description: inUse is the part of that file that defragmentation
                      cannot free.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      size is the size of the largest database file of any member. etcd's quota
                      applies to this size.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                type: object
              talosClusterID:
                description: |-
                  talosClusterID is the Talos cluster ID, read from the secrets bundle when
                  etcd first responded. After that, a bundle of a different cluster is
                  rejected.
                maxLength: 253
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
