# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: talosoperations.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: TalosOperation
    listKind: TalosOperationList
    plural: talosoperations
    shortNames:
    - top
    singular: talosoperation
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The target TalosCluster
      jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - description: The type of operation
      jsonPath: .spec.kind
      name: Kind
      type: string
    - description: The phase of the operation
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: The current step of a restore
      jsonPath: .status.etcdRestore.step
      name: Step
      type: string
    - description: The snapshot that is restored
      jsonPath: .spec.etcdRestore.snapshot
      name: Snapshot
      priority: 1
      type: string
    - description: What a restore is doing or waiting for
      jsonPath: .status.etcdRestore.message
      name: Message
      priority: 1
      type: string
    - description: Why the operation is paused
      jsonPath: .status.failureReason
      name: Failure
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          TalosOperation is a one-time operation on a TalosCluster, such as
          restoring its etcd from a snapshot. Its spec is immutable. Creating a
          destructive operation requires the RBAC verb "override" on the
          TalosCluster. A cluster can have only one unfinished operation at a time.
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
            description: spec is the requested operation. Immutable.
            properties:
              clusterRef:
                description: clusterRef names the TalosCluster to operate on.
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
              etcdRestore:
                description: |-
                  etcdRestore configures the restore. It is required if kind is
                  etcd-restore, and not allowed otherwise.
                properties:
                  allowApplicationDataLoss:
                    description: |-
                      allowApplicationDataLoss allows the restore to erase applications' data
                      on the EPHEMERAL partitions of the control plane nodes, such as local
                      volumes, Longhorn's replicas and Rook's monitors. No snapshot contains that
                      data. Without this field, the restore does not start if it finds such data
                      or cannot check for it. Defaults to false.
                    type: boolean
                  allowUnconditionalStore:
                    description: |-
                      allowUnconditionalStore allows an object store that ignores conditional
                      writes. Such a store cannot prevent concurrent restores of a cluster, so
                      make sure that no other restore is running. Defaults to false.
                    type: boolean
                  allowUnsignedSnapshot:
                    description: |-
                      allowUnsignedSnapshot allows restoring a snapshot that has no valid
                      signature. Anyone with write access to the object store could have put it
                      there, so check where it came from. Defaults to false.
                    type: boolean
                  backupRef:
                    description: |-
                      backupRef names the TalosEtcdBackup that has the snapshot. It must belong
                      to the same cluster.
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
                  confirm:
                    description: |-
                      confirm must repeat the cluster's name, to guard against restoring the
                      wrong cluster.
                    maxLength: 253
                    type: string
                  reason:
                    description: reason is ignored. It exists for compatibility with
                      older clients.
                    maxLength: 1024
                    type: string
                  snapshot:
                    description: |-
                      snapshot is the name of a snapshot that the backup's status lists, such
                      as etcd-20300102T150405Z.snapshot.age. Set either snapshot or target.
                    maxLength: 253
                    type: string
                  target:
                    description: |-
                      target selects the state to restore by time or revision, instead of a
                      snapshot.
                    properties:
                      baseSnapshot:
                        description: |-
                          baseSnapshot names the snapshot to start from. By default, Quorate chooses
                          one, and never an imported one.
                        maxLength: 63
                        pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                        type: string
                      latest:
                        description: |-
                          latest selects the newest state in the object store, whether it is in a
                          snapshot or in recorded changes. Unless baseSnapshot is set, it is refused if
                          that state is the safety snapshot of a restore that may have happened, or is
                          of a recreated Etcd that lacks its predecessor's data.
                        type: boolean
                      revision:
                        description: |-
                          revision selects the state at an etcd revision, from a continuous backup
                          or from the history inside a snapshot.
                        format: int64
                        minimum: 1
                        type: integer
                      time:
                        description: |-
                          time selects the state after the last change that the manager had received
                          by then, such as 2030-01-02T15:04:05Z. It needs a continuous backup.
                        format: date-time
                        maxLength: 25
                        pattern: ^2[0-9]{3}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                    type: object
                  withoutUndo:
                    description: |-
                      withoutUndo skips the safety snapshot of the current data. Normally that
                      snapshot is taken before anything is changed, and the restore is refused
                      if it fails. Set withoutUndo if etcd can no longer provide a snapshot.
                      Defaults to false.
                    type: boolean
                  writeStopDeadlineSeconds:
                    description: |-
                      writeStopDeadlineSeconds limits how long the Kubernetes API is read-only
                      before the first node is wiped. If it passes, writes resume and the
                      operation is paused. The default is 5 minutes, plus 2 minutes for each GiB
                      of the snapshot.
                    format: int32
                    maximum: 86400
                    minimum: 30
                    type: integer
                required:
                - backupRef
                - confirm
                type: object
                x-kubernetes-validations:
                - fieldPath: .target
                  message: 'This restore is refused: spec.etcdRestore must select
                    exactly one state. Set either snapshot, or target with one of
                    time, revision and latest. To start from a certain snapshot, set
                    target.baseSnapshot. (restore-source)'
                  reason: FieldValueInvalid
                  rule: |-
                    has(self.target)
                      ? !has(self.snapshot) && [has(self.target.time), has(self.target.revision), has(self.target.latest) && self.target.latest].exists_one(set, set)
                      : has(self.snapshot)
              kind:
                description: kind is the type of operation. The only supported value
                  is etcd-restore.
                maxLength: 63
                minLength: 1
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                type: string
            required:
            - clusterRef
            - kind
            type: object
            x-kubernetes-validations:
            - fieldPath: .kind
              message: 'An operation of this kind is refused: this version of Quorate
                supports only etcd-restore. Set spec.kind to etcd-restore, or upgrade
                Quorate. (operation-kind-known)'
              reason: FieldValueInvalid
              rule: self.kind in ['etcd-restore']
            - fieldPath: .etcdRestore
              message: 'This operation is refused: spec.etcdRestore is required for
                kind etcd-restore and not allowed for other kinds. Add or remove spec.etcdRestore
                to match spec.kind. (operation-payload-matches-kind)'
              reason: FieldValueInvalid
              rule: (self.kind == 'etcd-restore') == has(self.etcdRestore)
            - fieldPath: .etcdRestore.confirm
              message: 'An unconfirmed restore is refused: all writes after the snapshot
                would be lost, so confirm must match spec.clusterRef.name. Set confirm
                to the name of the cluster. (restore-confirm-names-cluster)'
              messageExpression: |-
                'Restoring with confirm %s is refused: the cluster to be restored is %s, and all writes after the snapshot would be lost. Set confirm to %s if that is the right cluster. (restore-confirm-names-cluster)'.format([
                  self.etcdRestore.confirm, self.clusterRef.name, self.clusterRef.name])
              reason: FieldValueInvalid
              rule: '!has(self.etcdRestore) || self.etcdRestore.confirm == self.clusterRef.name'
            - fieldPath: .etcdRestore.snapshot
              message: 'This snapshot name is refused: snapshots are named etcd-<time>.snapshot.age,
                for example etcd-20260131T020000Z.snapshot.age. Use a name from status.snapshots
                of the TalosEtcdBackup. (restore-snapshot-name)'
              reason: FieldValueInvalid
              rule: '!self.?etcdRestore.?snapshot.hasValue() || self.etcdRestore.snapshot.matches(''^etcd-[0-9]{8}T[0-9]{6}Z[.]snapshot[.]age$'')'
          status:
            description: status is the progress of the operation. Read-only.
            properties:
              conditions:
                description: |-
                  conditions describe the state of the operation. Ready: the operation has
                  completed. Reconciling and Stalled are present only while True.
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
              etcdRestore:
                description: etcdRestore is the progress of an etcd-restore operation.
                properties:
                  message:
                    description: message reports what the restore is doing or waiting
                      for.
                    maxLength: 4096
                    type: string
                  reconcileRequest:
                    description: |-
                      reconcileRequest is the value that every machine must report in
                      status.observedReconcileRequest before the restore completes.
                    maxLength: 253
                    type: string
                  requestedAt:
                    description: requestedAt is when the restore was requested.
                    format: date-time
                    type: string
                  snapshotTime:
                    description: snapshotTime is when the snapshot was taken.
                    format: date-time
                    type: string
                  step:
                    description: |-
                      step is Wiping, Recovering, Rejoining or Reconciling. It is empty before
                      the first step, while nothing has been changed.
                    enum:
                    - Wiping
                    - Recovering
                    - Rejoining
                    - Reconciling
                    type: string
                  target:
                    description: target names the TalosMachine on which etcd is started
                      from the snapshot.
                    maxLength: 253
                    type: string
                type: object
              failureReason:
                description: failureReason explains why the operation is paused and
                  how to continue.
                maxLength: 4096
                type: string
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                minimum: 0
                type: integer
              phase:
                description: phase is Pending, Running, Paused, Held or Completed.
                enum:
                - Pending
                - Running
                - Paused
                - Held
                - Completed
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
        x-kubernetes-validations:
        - fieldPath: .spec
          message: 'Changing an operation is refused: it may already be running. Delete
            it and create a new one. (operation-immutable)'
          reason: FieldValueForbidden
          rule: self.spec == oldSelf.spec
    served: true
    storage: true
    subresources:
      status: {}
