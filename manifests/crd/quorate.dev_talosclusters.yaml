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
    - description: Control planes asked for
      jsonPath: .spec.controlPlane.count
      name: Control Planes
      type: integer
    - description: Whether enough voters are healthy to commit writes
      jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - description: What holds the cluster's lock
      jsonPath: .status.lock.operation
      name: Operation
      type: string
    - description: Whether the cluster is as its spec asks
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: What must be healed before the work can go on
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
          TalosCluster is a Kubernetes cluster on Talos Linux, seen from its etcd: how
          many control planes it shall have, and how its etcd is.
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
            description: spec is what is asked for.
            properties:
              controlPlane:
                description: controlPlane is the set of machines that run etcd.
                properties:
                  count:
                    description: |-
                      count is the number of control planes: 1, 3 or 5. An even number tolerates
                      no more failures than the next smaller odd one. A control plane is removed
                      by lowering the count first, one legal step at a time.
                    format: int32
                    maximum: 5
                    minimum: 1
                    type: integer
                required:
                - count
                type: object
                x-kubernetes-validations:
                - fieldPath: .count
                  message: 'A control plane of this size is refused: with 2 or 4 members
                    etcd survives no more failures than with one fewer, and with 2
                    it needs both. Choose 1, 3 or 5. (control-plane-count)'
                  messageExpression: '''A control plane of %d is refused: an even
                    number of etcd members survives no more failures than one fewer
                    does, and two need both. Choose 1, 3 or 5. (control-plane-count)''.format([self.count])'
                  reason: FieldValueInvalid
                  rule: self.count in [1, 3, 5]
                - fieldPath: .count
                  message: 'Lowering the control plane by more than one step is refused:
                    each step must be quorate before the next. Go from 5 to 3, delete
                    two machines, then go to 1. (count-one-step-down)'
                  messageExpression: '''Lowering the control plane from %d to %d at
                    once is refused: each step must be quorate before the next. Go
                    from 5 to 3, delete two machines, then go to 1. (count-one-step-down)''.format([oldSelf.count,
                    self.count])'
                  reason: FieldValueForbidden
                  rule: oldSelf.count - self.count <= 2
              endpoint:
                description: |-
                  endpoint is the URL of the cluster's Kubernetes API, e.g.
                  https://k8s.example.com:6443.
                maxLength: 300
                minLength: 1
                pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                type: string
              secretsBundleRef:
                description: |-
                  secretsBundleRef names the Secret that holds the Talos secrets bundle as
                  YAML under the key bundle.
                properties:
                  name:
                    description: name is the object's metadata.name.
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
            description: status is what is so; the controller writes it, nobody else.
            properties:
              clusterID:
                description: clusterID is etcd's own cluster ID.
                maxLength: 16
                minLength: 1
                pattern: ^[1-9a-f][0-9a-f]*$
                type: string
              completedOperations:
                description: |-
                  completedOperations has a hash of the name and spec of the last 32 operations
                  that replaced the cluster. An operation with such a hash does not run again.
                items:
                  maxLength: 16
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: |-
                  conditions say how the cluster is. Quorate: enough voters are healthy to
                  commit writes. Ready: it is as its spec asks. Reconciling and Stalled:
                  present only while they are True.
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
              lock:
                description: lock is who changes the cluster just now; absent when
                  nobody does.
                properties:
                  acquiredAt:
                    description: acquiredAt is when the lock was taken.
                    format: date-time
                    type: string
                  holder:
                    description: |-
                      holder is the stable identity that holds the lock; after a restart the
                      same holder takes its own lock again.
                    maxLength: 316
                    minLength: 1
                    type: string
                  operation:
                    description: operation is what the lock is held for, e.g. "remove
                      talosmachine cp-2".
                    maxLength: 316
                    type: string
                required:
                - acquiredAt
                - holder
                - operation
                type: object
              members:
                description: |-
                  members are the members of the cluster's etcd as the live member list had
                  them. At most 16.
                items:
                  description: EtcdMember is one member of an etcd cluster as the
                    live member list had it.
                  properties:
                    databaseSize:
                      description: |-
                        databaseSize is the size of the member's database in bytes when it last answered.
                        It follows changes of more than a MiB and a twentieth alone.
                      format: int64
                      minimum: 0
                      type: integer
                    healthy:
                      description: |-
                        healthy is true when the member answered, saw a leader and is not named by
                        a CORRUPT alarm.
                      type: boolean
                    id:
                      description: id is the member ID.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    leader:
                      description: leader is true for the member that led when the
                        list was read.
                      type: boolean
                    name:
                      description: |-
                        name is the member's name; the empty text for a member that was added and
                        has not started yet.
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
                        unhealthySince is when the member was first seen not to be healthy; absent while
                        it is.
                      format: date-time
                      type: string
                    version:
                      description: version is the release that the member runs, as
                        it said when it last answered.
                      maxLength: 16
                      pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                      type: string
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
                description: observedGeneration is the metadata.generation that the
                  status is about.
                format: int64
                minimum: 0
                type: integer
              removedMembers:
                description: |-
                  removedMembers is the ledger of members that were removed, at most 64. One
                  that joins again with its old data is removed again.
                items:
                  description: |-
                    RemovedMember is one entry of the ledger of removed members. A member in the
                    ledger never joins again with its old data. Entries match by id and clusterID,
                    never by name, and are pruned when the member's disk is gone.
                  properties:
                    at:
                      description: at is when the entry took its present state.
                      format: date-time
                      type: string
                    clusterID:
                      description: clusterID is the etcd cluster that the member was
                        removed from.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    id:
                      description: id is the member ID that was removed.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    name:
                      description: name is what the member was called, for people
                        only.
                      maxLength: 253
                      type: string
                    peerURLs:
                      description: |-
                        peerURLs are where the member was, at most 5. A Talos node that reboots joins
                        again by itself, with a new ID at the same place: that is how it is known.
                        Etcd leaves them out.
                      items:
                        description: URL is an http or https address with host and
                          port and no path.
                        maxLength: 300
                        minLength: 1
                        pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                        type: string
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: atomic
                    state:
                      description: state is intended or confirmed.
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
                  restoreEpoch counts the restores that the cluster has come through.
                  Unfinished work of an earlier epoch is held until a person releases it.
                format: int64
                minimum: 0
                type: integer
              restoreMarker:
                description: |-
                  restoreMarker is the marker with which a restore last paused or ended. An
                  earlier one that somebody puts back into the object store is not obeyed.
                properties:
                  ended:
                    description: ended is true if the restore was completed or given
                      up.
                    type: boolean
                  epoch:
                    description: epoch is the number of the restore.
                    format: int64
                    minimum: 0
                    type: integer
                  sequence:
                    description: sequence rises with each write of the marker.
                    format: int64
                    minimum: 0
                    type: integer
                required:
                - epoch
                - sequence
                type: object
              talosClusterID:
                description: |-
                  talosClusterID is the ID of the Talos cluster that this object stands for, as its
                  secrets bundle had it when its etcd first answered. A bundle of another cluster is
                  refused from then on.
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
