# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: etcdoperations.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: EtcdOperation
    listKind: EtcdOperationList
    plural: etcdoperations
    shortNames:
    - qeo
    singular: etcdoperation
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The target Etcd
      jsonPath: .spec.etcdRef.name
      name: Etcd
      type: string
    - description: The type of operation
      jsonPath: .spec.kind
      name: Kind
      type: string
    - description: The phase of the operation
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: The current step
      jsonPath: .status.step
      name: Step
      type: string
    - description: What the operation is waiting for, or why it is paused
      jsonPath: .status.message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          EtcdOperation replaces an Etcd's cluster with a new one, either by
          restoring a snapshot or by recovering from a surviving member after quorum
          is lost, or it writes earlier keys back into the running cluster. Its spec
          is immutable. Creating one requires the RBAC verb "override" on the Etcd.
          Deleting it before the Rejoining step cancels it.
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
              allowOutdated:
                description: |-
                  allowOutdated lets recover-quorum continue although an EtcdBackup has
                  later writes than the surviving member. Defaults to false.
                type: boolean
              allowUncheckedForeign:
                description: |-
                  allowUncheckedForeign lets withoutForeign give up members that no agent
                  could check. Set it only if you have checked that they are powered off. A
                  member that answers still pauses the operation. Defaults to false.
                type: boolean
              clusterID:
                description: |-
                  clusterID is the ID of the cluster to replace, from the Etcd's
                  status.clusterID. The operation is paused if the Etcd has a different ID,
                  so it cannot run twice, even if a GitOps or backup tool recreates it. It
                  is required in a new operation.
                maxLength: 16
                minLength: 1
                pattern: ^[1-9a-f][0-9a-f]*$
                type: string
              confirm:
                description: |-
                  confirm must repeat the Etcd's name, to guard against replacing the wrong
                  cluster.
                maxLength: 253
                type: string
              etcdRef:
                description: etcdRef names the Etcd to restore or recover.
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
              kind:
                description: |-
                  kind is restore, recover-quorum or restore-keys. restore discards all
                  writes made after the snapshot. recover-quorum keeps all data of the most
                  up-to-date surviving member. restore-keys writes selected keys into the
                  running cluster, and stops nothing.
                enum:
                - restore
                - recover-quorum
                - restore-keys
                type: string
              restore:
                description: restore selects the snapshot to restore. Set it only
                  if kind is restore.
                properties:
                  allowDisablingAuthentication:
                    description: |-
                      allowDisablingAuthentication allows restoring data that has authentication
                      disabled into a cluster that has it enabled. Any client that can connect
                      can then read and write every key. It has no effect with spec.etcd.auth,
                      which a restore always follows. Defaults to false.
                    type: boolean
                  backupRef:
                    description: backupRef names an EtcdBackup of the same Etcd.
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
                  snapshot:
                    description: |-
                      snapshot is the name of a snapshot that the backup's status lists. Set
                      either snapshot or target.
                    maxLength: 63
                    pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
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
                      withoutUndo skips the safety snapshot of the current data, so the restore
                      cannot be undone. Set it if no member can provide a snapshot. Defaults to
                      false.
                    type: boolean
                  writeStopDeadlineSeconds:
                    description: |-
                      writeStopDeadlineSeconds limits how long a serving cluster accepts no writes
                      before the new cluster is committed. If it passes, the operation is paused
                      and the old cluster serves again. The default is 5 minutes, plus 2 minutes
                      for each GiB of the snapshot and of the safety snapshot.
                    format: int32
                    maximum: 86400
                    minimum: 30
                    type: integer
                required:
                - backupRef
                type: object
                x-kubernetes-validations:
                - fieldPath: .target
                  message: 'This restore is refused: spec.restore must select exactly
                    one state. Set either snapshot, or target with one of time, revision
                    and latest. To start from a certain snapshot, set target.baseSnapshot.
                    (etcd-operation-source)'
                  reason: FieldValueInvalid
                  rule: |-
                    has(self.target)
                      ? !has(self.snapshot) && [has(self.target.time), has(self.target.revision), has(self.target.latest) && self.target.latest].exists_one(set, set)
                      : has(self.snapshot)
              restoreKeys:
                description: |-
                  restoreKeys selects the keys to write. Set it only if kind is
                  restore-keys.
                properties:
                  backupRef:
                    description: |-
                      backupRef names the EtcdBackup to read from. If unset, the keys are read
                      from the running cluster at target.revision.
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
                  dryRun:
                    description: dryRun only counts the keys, and writes nothing.
                      Defaults to false.
                    type: boolean
                  includeLeased:
                    description: |-
                      includeLeased also restores keys whose lease still exists, with that
                      lease. Defaults to false, because such keys are usually locks or
                      registrations. A key whose lease has ended is never restored.
                    type: boolean
                  overwrite:
                    description: |-
                      overwrite also replaces keys that exist with another value, unless they
                      changed after plannedRevision. Defaults to false, which only creates
                      missing keys.
                    type: boolean
                  plannedRevision:
                    description: |-
                      plannedRevision is the cluster's revision when the plan was made. A key
                      that was written or deleted after it is left alone, so a recreated
                      operation undoes no later deletion. It is required unless dryRun is set,
                      and a dry run reports it in status.keys.plannedRevision.
                    format: int64
                    minimum: 1
                    type: integer
                  prefix:
                    description: |-
                      prefix selects the keys that begin with it. An empty prefix selects all
                      keys.
                    maxLength: 4096
                    type: string
                  snapshot:
                    description: |-
                      snapshot is the name of the snapshot to read. Set either snapshot or
                      target.
                    maxLength: 63
                    pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                    type: string
                  target:
                    description: target selects the state to read by time or revision.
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
                required:
                - prefix
                type: object
                x-kubernetes-validations:
                - fieldPath: .target
                  message: 'This source of keys is refused: it is incomplete or ambiguous.
                    Set backupRef with either snapshot or a target that has one of
                    time, revision and latest, or set only target.revision to read
                    from the running cluster. (restore-keys-source)'
                  reason: FieldValueInvalid
                  rule: |-
                    has(self.target)
                    ? !has(self.snapshot)
                      && [has(self.target.time), has(self.target.revision), self.target.?latest.orValue(false) == true].exists_one(isSet, isSet)
                      && (has(self.backupRef) || has(self.target.revision) && !has(self.target.baseSnapshot))
                    : has(self.snapshot) && has(self.backupRef)
              without:
                description: |-
                  without names members of this Etcd that are permanently lost, at most 9. If such a
                  member is unreachable, its pod is force-deleted and its PVC is deleted, so
                  make sure that its node is powered off. Its PersistentVolume is retained
                  for a week. For kind restore-keys, the only
                  allowed entry is "restore-keys needs a newer Quorate", which is ignored.
                items:
                  maxLength: 63
                  type: string
                maxItems: 9
                type: array
                x-kubernetes-list-type: atomic
              withoutForeign:
                description: |-
                  withoutForeign gives up the other side of a shared cluster that has no
                  quorum. It must list the ID of every member in the Etcd's
                  status.foreignMembers. Quorate cannot stop those members, so make sure
                  that they are powered off. The operation is paused if one of them answers.
                items:
                  description: |-
                    HexID is an etcd member or cluster ID: lower-case hexadecimal without 0x and
                    without leading zeros, as etcdctl prints it.
                  maxLength: 16
                  minLength: 1
                  pattern: ^[1-9a-f][0-9a-f]*$
                  type: string
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
            required:
            - confirm
            - etcdRef
            - kind
            type: object
            x-kubernetes-validations:
            - fieldPath: .confirm
              message: 'An unconfirmed operation is refused: it can lose writes, so
                spec.confirm must match spec.etcdRef.name. Set spec.confirm to the
                name of the Etcd. (etcd-operation-confirmed)'
              reason: FieldValueInvalid
              rule: self.confirm == self.etcdRef.name
            - fieldPath: .restore
              message: 'This operation is refused: spec.restore is required for kind
                restore and not allowed for other kinds. Add or remove spec.restore
                to match spec.kind. (etcd-operation-payload)'
              reason: FieldValueInvalid
              rule: (self.kind == 'restore') == has(self.restore)
            - fieldPath: .without
              message: 'This operation is refused: kind restore-keys writes to the
                running cluster, and cannot exclude a member. Remove spec.without.
                (restore-keys-marker)'
              reason: FieldValueInvalid
              rule: self.kind != 'restore-keys' || self.?without.orValue([]) in [[],
                ['restore-keys needs a newer Quorate']]
            - fieldPath: .restoreKeys
              message: 'This operation is refused: spec.restoreKeys is required for
                kind restore-keys and not allowed for other kinds. Add or remove spec.restoreKeys
                to match spec.kind. (restore-keys-payload)'
              reason: FieldValueInvalid
              rule: (self.kind == 'restore-keys') == has(self.restoreKeys)
            - fieldPath: .restoreKeys
              message: 'An operation without a plan is refused: if a GitOps or backup
                tool recreated it, it would bring back keys that were deleted later.
                Set spec.clusterID and spec.restoreKeys.plannedRevision, or use quorate
                restore keys. (restore-keys-planned)'
              reason: FieldValueRequired
              rule: |-
                !has(self.restoreKeys)
                || has(self.clusterID) && (has(self.restoreKeys.plannedRevision) || self.restoreKeys.?dryRun.orValue(false))
          status:
            default:
              observedGeneration: -1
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
              keys:
                description: keys counts the keys that a restore-keys operation has
                  handled so far.
                properties:
                  bytes:
                    description: bytes is the size of the created and overwritten
                      keys and their values.
                    format: int64
                    minimum: 0
                    type: integer
                  changed:
                    description: |-
                      changed is the number of keys that were left alone, because they were
                      written or deleted after plannedRevision.
                    format: int64
                    minimum: 0
                    type: integer
                  created:
                    description: created is the number of missing keys that were written.
                    format: int64
                    minimum: 0
                    type: integer
                  identical:
                    description: identical is the number of keys that already had
                      the value.
                    format: int64
                    minimum: 0
                    type: integer
                  kept:
                    description: |-
                      kept is the number of keys that have another value and were left alone,
                      because overwrite is not set.
                    format: int64
                    minimum: 0
                    type: integer
                  leased:
                    description: leased is the number of keys that were skipped because
                      of a lease.
                    format: int64
                    minimum: 0
                    type: integer
                  overwritten:
                    description: overwritten is the number of existing keys whose
                      value was replaced.
                    format: int64
                    minimum: 0
                    type: integer
                  plannedRevision:
                    description: |-
                      plannedRevision is that of the spec, or the cluster's revision when a dry
                      run began.
                    format: int64
                    minimum: 0
                    type: integer
                  revision:
                    description: revision is the revision at which the source is read.
                    format: int64
                    minimum: 0
                    type: integer
                  tooLarge:
                    description: |-
                      tooLarge is the number of keys that could not be written within etcd's
                      max-request-bytes.
                    format: int64
                    minimum: 0
                    type: integer
                type: object
              message:
                description: |-
                  message reports what the operation is waiting for, why it is paused, or
                  its result.
                maxLength: 4096
                type: string
              observedGeneration:
                description: |-
                  observedGeneration is the metadata.generation that this status reflects.
                  A value below 1 means that the controller has not seen the object yet.
                format: int64
                minimum: -1
                type: integer
              phase:
                description: |-
                  phase is Pending, Running, Paused or Completed. A paused operation has not
                  replaced the cluster and cannot be resumed. Create a new one instead.
                enum:
                - Pending
                - Running
                - Paused
                - Held
                - Completed
                type: string
              resolvedTarget:
                description: resolvedTarget is the state that spec.restore.target
                  has selected.
                properties:
                  baseSnapshot:
                    description: |-
                      baseSnapshot is the snapshot that the state is built from. Users and roles
                      are those of this snapshot.
                    maxLength: 63
                    pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                    type: string
                  revision:
                    description: revision is the revision that the data has.
                    format: int64
                    minimum: 0
                    type: integer
                  snapshot:
                    description: |-
                      snapshot is the snapshot that has the state. It is unset until Quorate has
                      built it.
                    maxLength: 63
                    pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                    type: string
                  time:
                    description: |-
                      time is when the cluster had that revision. It is unset for a revision
                      from the history inside a snapshot, because etcd stores no times.
                    format: date-time
                    type: string
                  unknownLeases:
                    description: |-
                      unknownLeases is the number of leases whose lifetime was not recorded. They
                      get the longest lifetime that is known for the cluster, and at least an hour.
                    format: int64
                    minimum: 0
                    type: integer
                  warning:
                    description: |-
                      warning says why the result may differ from what the cluster had, as when
                      its users were changed close to the target.
                    maxLength: 2048
                    type: string
                required:
                - baseSnapshot
                - revision
                type: object
              staging:
                description: staging describes the data that a restore builds while
                  the members still run.
                properties:
                  clusterID:
                    description: |-
                      clusterID is the ID of the new cluster. It is set once every member's data
                      is complete.
                    maxLength: 16
                    minLength: 1
                    pattern: ^[1-9a-f][0-9a-f]*$
                    type: string
                  ended:
                    description: |-
                      ended is when every member's data was complete, or when the staging was
                      given up.
                    format: date-time
                    type: string
                  floor:
                    description: |-
                      floor is the highest revision that the Etcd was known to have had when the
                      staging started. Every member derives the new revision from it.
                    format: int64
                    minimum: 0
                    type: integer
                  inputs:
                    description: |-
                      inputs is a hash of the settings that the data is built from. Data that was
                      staged with other settings is not used.
                    maxLength: 64
                    type: string
                  members:
                    description: members lists the members of the new cluster, at
                      most 9.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  revision:
                    description: revision is the etcd revision at which the new cluster
                      will start.
                    format: int64
                    minimum: 0
                    type: integer
                  since:
                    description: since is when the staging started.
                    format: date-time
                    type: string
                  skipped:
                    description: |-
                      skipped says why the data is not staged. The members then stop first, and
                      the new cluster is built on one volume.
                    maxLength: 1024
                    type: string
                required:
                - since
                type: object
              step:
                description: |-
                  step is Stopping, Seeding or Rejoining. It is empty before the first step,
                  while nothing has been changed, and after completion.
                enum:
                - Stopping
                - Seeding
                - Rejoining
                type: string
              writeStop:
                description: writeStop is set once a restore stops the writes of a
                  serving cluster.
                properties:
                  deadline:
                    description: |-
                      deadline is when the old cluster is started again, unless the operation has
                      reached the step Rejoining.
                    format: date-time
                    type: string
                  since:
                    description: since is when the write stop began.
                    format: date-time
                    type: string
                required:
                - deadline
                - since
                type: object
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: 'Changing an operation is refused: it may already be running. Delete
            it and create a new one. (etcd-operation-immutable)'
          reason: FieldValueForbidden
          rule: self.spec == oldSelf.spec
    served: true
    storage: true
    subresources:
      status: {}
