# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: etcdbackups.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: EtcdBackup
    listKind: EtcdBackupList
    plural: etcdbackups
    shortNames:
    - qeb
    singular: etcdbackup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The Etcd that is backed up
      jsonPath: .spec.etcdRef.name
      name: Etcd
      type: string
    - description: When snapshots are taken
      jsonPath: .spec.schedule
      name: Schedule
      type: string
    - description: Whether the last snapshot was taken and proved
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: How old the newest snapshot is
      jsonPath: .status.snapshots[0].time
      name: Latest
      type: date
    - description: What must be healed before the work can go on
      jsonPath: .status.conditions[?(@.type=="Stalled")].message
      name: Waiting For
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          EtcdBackup takes snapshots of an Etcd on a schedule and before risky changes,
          verifies and encrypts them, and keeps them in an object store. A snapshot is
          listed only once it is whole.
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
              etcdRef:
                description: etcdRef names the Etcd that is backed up.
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
              holdChanges:
                description: |-
                  holdChanges makes sleep, a change of version and a scale-in wait until their
                  snapshot is proved. When it is false or left out, they go on with a warning
                  if the snapshot fails.
                type: boolean
              identityRef:
                description: |-
                  identityRef names a Secret whose key identity holds what age-keygen writes.
                  Its first identity encrypts and signs; further ones open older snapshots.
                  Keep a copy outside the cluster, since no snapshot is restored without it.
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
              objectStore:
                description: objectStore is where snapshots are kept.
                properties:
                  bucket:
                    description: bucket is the bucket's name.
                    maxLength: 63
                    minLength: 3
                    pattern: ^[A-Za-z0-9][-A-Za-z0-9._:]*$
                    type: string
                  credentialsRef:
                    description: |-
                      credentialsRef names a Secret with the keys accessKeyID and
                      secretAccessKey, with sessionToken where they are temporary, and with ca.crt where
                      the store's certificate is signed by a CA that the system does not trust:
                      certificates in PEM. Without it the manager uses its own cloud identity, if its
                      flag --cloud-identity lists this namespace and bucket.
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
                  endpoint:
                    description: endpoint is the store's URL; AWS's own of the region
                      when it is left out.
                    maxLength: 300
                    pattern: ^https?://[-A-Za-z0-9._:\[\]]+(/[-A-Za-z0-9._~%/]*)?$
                    type: string
                  hostStyle:
                    description: |-
                      hostStyle names the bucket in the host (bucket.endpoint) and not in the path, for
                      a store that takes nothing else. AWS's own endpoints need no such word.
                    type: boolean
                  prefix:
                    description: |-
                      prefix is the folder within the bucket, without a slash at either end; the
                      bucket's root when it is left out.
                    maxLength: 253
                    pattern: ^[^/\s\x00-\x1f\x7f]+(/[^/\s\x00-\x1f\x7f]+)*$
                    type: string
                  region:
                    default: us-east-1
                    description: region is the store's region; us-east-1 when it is
                      left out.
                    maxLength: 63
                    pattern: ^[-A-Za-z0-9._]*$
                    type: string
                required:
                - bucket
                type: object
              recipients:
                description: |-
                  recipients are further public keys of age that snapshots are encrypted to, at
                  most 10. Their owners can decrypt a snapshot with age itself.
                items:
                  maxLength: 62
                  pattern: ^age1[a-z0-9]{58}$
                  type: string
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              retention:
                default: 48
                description: |-
                  retention is the number of snapshots that are kept, the newest first; 1 to
                  500, 48 when it is left out.
                format: int32
                maximum: 500
                minimum: 1
                type: integer
              schedule:
                description: |-
                  schedule says when snapshots are taken: five cron fields in UTC, or one of
                  @hourly, @daily and @weekly.
                maxLength: 100
                minLength: 1
                pattern: ^(@hourly|@daily|@weekly|[^\s@]+(\s+[^\s]+){4})$
                type: string
            required:
            - etcdRef
            - identityRef
            - objectStore
            - schedule
            type: object
            x-kubernetes-validations:
            - fieldPath: .etcdRef
              message: 'Moving a backup to another Etcd is refused: snapshots of two
                Etcds would lie side by side under one name. Create an EtcdBackup
                for the other one. (backup-etcd-immutable)'
              reason: FieldValueForbidden
              rule: self.etcdRef.name == oldSelf.etcdRef.name
          status:
            description: status lists the snapshots. Only the controller writes it.
            properties:
              conditions:
                description: |-
                  conditions say how the backup is. Ready: the last snapshot was taken and
                  proved. Reconciling and Stalled: present only while they are True.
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
              observedBackupRequest:
                description: |-
                  observedBackupRequest is the value of the annotation
                  quorate.dev/backup-requested that a snapshot was last taken for.
                maxLength: 253
                type: string
              observedGeneration:
                description: observedGeneration is the metadata.generation that the
                  status is about.
                format: int64
                minimum: 0
                type: integer
              signedSince:
                description: |-
                  signedSince is when a signed snapshot was first seen in the store. From then on
                  a snapshot without a signature counts only if it is among snapshots already.
                format: date-time
                type: string
              snapshots:
                description: |-
                  snapshots are those in the store, newest first, at most 500; refreshed
                  after each backup and each pruning.
                items:
                  description: Snapshot is one snapshot in the object store.
                  properties:
                    metadataSum:
                      description: |-
                        metadataSum is the SHA-256 of what is written beside a snapshot without a
                        signature, as it was first seen: sha256: and 64 hexadecimal digits. If it
                        changes, the snapshot does not count any more.
                      maxLength: 71
                      type: string
                    name:
                      description: |-
                        name is the object's name without the prefix, e.g.
                        etcd-20300102T150405Z.snapshot.age.
                      maxLength: 63
                      minLength: 1
                      type: string
                    revision:
                      description: revision is etcd's revision at the snapshot.
                      format: int64
                      minimum: 0
                      type: integer
                    signed:
                      description: |-
                        signed says that what is written beside the snapshot has a signature that only
                        a holder of the cluster's secrets can make. Older versions did not sign.
                      type: boolean
                    size:
                      description: size is the size of the encrypted object, in bytes.
                      format: int64
                      minimum: 0
                      type: integer
                    time:
                      description: time is when the snapshot was taken.
                      format: date-time
                      type: string
                    undoOf:
                      description: |-
                        undoOf names the restore that this snapshot leads back from: it was taken just
                        before.
                      maxLength: 253
                      type: string
                    verified:
                      description: |-
                        verified is when the snapshot was last read back from the store, decrypted, and
                        opened.
                      format: date-time
                      type: string
                    withoutQuorum:
                      description: |-
                        withoutQuorum says that etcd had no quorum when the snapshot was taken: it has what
                        one member had, and may lack what etcd had acknowledged last.
                      type: boolean
                  required:
                  - name
                  - size
                  - time
                  type: object
                maxItems: 500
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
