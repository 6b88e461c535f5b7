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
    - description: The Etcd that is worked on
      jsonPath: .spec.etcdRef.name
      name: Etcd
      type: string
    - description: What is done
      jsonPath: .spec.kind
      name: Kind
      type: string
    - description: How far the work is
      jsonPath: .status.phase
      name: Phase
      type: string
    - description: The step that it is at
      jsonPath: .status.step
      name: Step
      type: string
    - description: What it waits for, or why it is paused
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
          EtcdOperation replaces the cluster of an Etcd by a new one, which is made from a
          snapshot or from the member that survived a lost quorum. Its spec never changes.
          Creating one needs the verb override on the Etcd. Deleting it before the step
          Rejoining calls it off.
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
            description: spec is the order. It never changes.
            properties:
              clusterID:
                description: |-
                  clusterID is the Etcd's status.clusterID, which names the cluster that this
                  operation replaces. The operation is paused if the Etcd has another cluster,
                  so it cannot run twice, even if a GitOps or backup tool creates it again.
                maxLength: 16
                minLength: 1
                pattern: ^[1-9a-f][0-9a-f]*$
                type: string
              confirm:
                description: confirm repeats the Etcd's name, so that nobody replaces
                  the wrong one.
                maxLength: 253
                type: string
              etcdRef:
                description: etcdRef names the Etcd that is worked on.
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
              kind:
                description: |-
                  kind is restore, which loses all that was written after the snapshot, or
                  recover-quorum, which keeps all that the best surviving member has.
                enum:
                - restore
                - recover-quorum
                type: string
              restore:
                description: restore says what is restored. Only the kind restore
                  has it.
                properties:
                  backupRef:
                    description: backupRef names an EtcdBackup of the same Etcd.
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
                  snapshot:
                    description: snapshot is the name of one of the backup's status.snapshots.
                    maxLength: 63
                    pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                    type: string
                  withoutUndo:
                    description: |-
                      withoutUndo restores without a snapshot of what is thrown away. Set it if no
                      member can give one. False when it is left out.
                    type: boolean
                required:
                - backupRef
                - snapshot
                type: object
              without:
                description: |-
                  without names members that are lost for good, at most 9. If such a member
                  does not answer, its pod is deleted by force and its volume is deleted, so
                  its node must be off.
                items:
                  maxLength: 63
                  type: string
                maxItems: 9
                type: array
                x-kubernetes-list-type: atomic
            required:
            - confirm
            - etcdRef
            - kind
            type: object
            x-kubernetes-validations:
            - fieldPath: .confirm
              message: 'An operation without the Etcd''s name is refused: confirm
                must repeat spec.etcdRef.name, since writes may be lost. Set confirm
                to the Etcd''s name. (etcd-operation-confirmed)'
              reason: FieldValueInvalid
              rule: self.confirm == self.etcdRef.name
            - fieldPath: .restore
              message: 'A payload of another kind, or none, is refused: spec.restore
                belongs to kind restore and to no other. Give the operation the payload
                of its kind. (etcd-operation-payload)'
              reason: FieldValueInvalid
              rule: (self.kind == 'restore') == has(self.restore)
          status:
            description: status is how far the work is. Only the controller writes
              it.
            properties:
              conditions:
                description: |-
                  conditions say how the operation is. Ready: it is completed. Reconciling
                  and Stalled: present only while they are True.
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
              message:
                description: message says what it waits for, why it is paused, or
                  how it ended.
                maxLength: 4096
                type: string
              observedGeneration:
                description: observedGeneration is the metadata.generation that the
                  status is about.
                format: int64
                minimum: 0
                type: integer
              phase:
                description: |-
                  phase is Pending, Running, Paused or Completed. A paused operation has not
                  replaced the cluster and never goes on; order a new one.
                enum:
                - Pending
                - Running
                - Paused
                - Held
                - Completed
                type: string
              step:
                description: step is Stopping, Seeding or Rejoining; empty while nothing
                  is changed.
                enum:
                - Stopping
                - Seeding
                - Rejoining
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: 'Changing an operation is refused: it may be running already. Delete
            it and create a new one. (etcd-operation-immutable)'
          reason: FieldValueForbidden
          rule: self.spec == oldSelf.spec
    served: true
    storage: true
    subresources:
      status: {}
