# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: externaletcdbackups.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: ExternalEtcdBackup
    listKind: ExternalEtcdBackupList
    plural: externaletcdbackups
    shortNames:
    - xeb
    singular: externaletcdbackup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: When snapshots are taken
      jsonPath: .spec.schedule
      name: Schedule
      type: string
    - description: Whether the last snapshot was taken and verified
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: The age of the newest snapshot
      jsonPath: .status.snapshots[0].time
      name: Latest
      type: date
    - description: The problem that blocks progress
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
          ExternalEtcdBackup backs up an etcd cluster that Quorate does not run, such
          as that of a kubeadm control plane. Quorate never changes the cluster's data,
          alarms or members. `quorate backup save` writes a file to restore it from.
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
            description: spec is the desired state of the backup.
            properties:
              compression:
                description: |-
                  compression is how new snapshots are compressed before they are encrypted:
                  zstd or none. With zstd, a script needs `age -d | zstd -d` to get the
                  snapshot, and Quorate before 0.6 cannot restore it. Defaults to none.
                enum:
                - none
                - zstd
                type: string
              continuous:
                description: |-
                  continuous records every change between snapshots, so that a restore can
                  return to any second. It is off by default.
                properties:
                  interval:
                    default: 30s
                    description: |-
                      interval is how often recorded changes are uploaded, from 5s to 10m.
                      Losing all volumes loses about this much time of writes. Defaults to 30s.
                    maxLength: 18
                    pattern: ^([0-9]{1,5}[hms]){1,3}$
                    type: string
                  window:
                    default: 24h
                    description: |-
                      window is how long recorded changes are kept, such as 72h. It may span at
                      most 20,000 intervals. Defaults to 24h.
                    maxLength: 18
                    pattern: ^([0-9]{1,5}[hms]){1,3}$
                    type: string
                type: object
              credentialsRef:
                description: |-
                  credentialsRef names a Secret with the CA of etcd's serving certificates
                  (ca.crt), a client certificate (tls.crt and tls.key), and a login (username
                  and password). Each of the three is optional, and username defaults to root.
                  Bitnami's keys etcd-root-password, cert.pem and key.pem are read too.
                  If authentication is enabled, the user needs the role root.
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
              endpoints:
                description: |-
                  endpoints lists 1 to 10 client URLs of the cluster, such as
                  https://192.0.2.10:2379, all with the same scheme. If they fail, Quorate
                  uses status.memberURLs. Set either endpoints or externalEtcdRef.
                items:
                  description: URL is an HTTP or HTTPS URL with a host and a port,
                    and no path.
                  maxLength: 300
                  minLength: 1
                  pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                  type: string
                maxItems: 10
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              externalEtcdRef:
                description: |-
                  externalEtcdRef names an ExternalEtcd, whose endpoints and caRef are used. So
                  are its credentials, unless credentialsRef is set.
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
              identityRef:
                description: |-
                  identityRef names the Secret that contains the output of age-keygen under
                  the key "identity". The first identity encrypts and signs new snapshots,
                  and any others decrypt older ones. Keep a copy outside the cluster:
                  snapshots cannot be restored without it.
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
              keep:
                description: |-
                  keep retains older snapshots beside the newest ones that retention counts.
                  Defaults to 7 daily and 4 weekly snapshots, unless lifecycleExpirationDays
                  is set. Set it to {} to retain none.
                properties:
                  daily:
                    description: daily is the number of days.
                    format: int32
                    maximum: 300
                    minimum: 0
                    type: integer
                  monthly:
                    description: monthly is the number of months.
                    format: int32
                    maximum: 300
                    minimum: 0
                    type: integer
                  weekly:
                    description: weekly is the number of weeks, which begin on Monday.
                    format: int32
                    maximum: 300
                    minimum: 0
                    type: integer
                type: object
              lifecycleExpirationDays:
                description: |-
                  lifecycleExpirationDays states the age at which a lifecycle rule of the
                  bucket deletes objects. If it is set, Quorate prunes nothing, and warns
                  before the rule deletes a snapshot that pruning would keep. Quorate does
                  not create the rule.
                format: int32
                maximum: 3660
                minimum: 1
                type: integer
              objectStore:
                description: objectStore is where snapshots are stored.
                properties:
                  bucket:
                    description: bucket is the name of the bucket, or of the Azure
                      container.
                    maxLength: 63
                    minLength: 3
                    pattern: ^[A-Za-z0-9][-A-Za-z0-9._:]*$
                    type: string
                  credentialsRef:
                    description: |-
                      credentialsRef names a Secret with the keys accessKeyID and
                      secretAccessKey, and sessionToken for temporary credentials. For Azure,
                      the keys are accountName and accountKey. Add ca.crt (PEM) if the store's
                      certificate is signed by a private CA. It replaces the system's CAs. If
                      credentialsRef is unset, the manager uses its own cloud identity, provided
                      that its --cloud-identity flag lists this namespace and bucket.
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
                      endpoint is the URL of the object store. For S3, it defaults to the AWS
                      endpoint of the region. For Azure, it is the URL of the storage account,
                      and required.
                    maxLength: 300
                    pattern: ^https?://[-A-Za-z0-9._:\[\]]+(/[-A-Za-z0-9._~%/]*)?$
                    type: string
                  hostStyle:
                    description: |-
                      hostStyle selects virtual-hosted-style URLs (bucket.endpoint) instead of
                      path-style URLs, for stores that require them. It is not needed if
                      endpoint is unset, as for AWS S3.
                    type: boolean
                  kmsKeyID:
                    description: |-
                      kmsKeyID is the ID, alias or ARN of the KMS key, and implies aws:kms.
                      Defaults to the store's default KMS key.
                    maxLength: 2048
                    pattern: ^[!-~]*$
                    type: string
                  prefix:
                    description: |-
                      prefix is the path within the bucket, without a leading or trailing slash.
                      Defaults to the root of the bucket.
                    maxLength: 253
                    pattern: ^[^/\s\x00-\x1f\x7f]+(/[^/\s\x00-\x1f\x7f]+)*$
                    type: string
                  provider:
                    description: provider is S3 or Azure. Defaults to S3.
                    enum:
                    - S3
                    - Azure
                    type: string
                  region:
                    default: us-east-1
                    description: region is the region of an S3 store. Defaults to
                      us-east-1.
                    maxLength: 63
                    pattern: ^[-A-Za-z0-9._]*$
                    type: string
                  serverSideEncryption:
                    description: |-
                      serverSideEncryption asks an S3 store to encrypt each new object with its
                      own key (AES256) or with a KMS key (aws:kms). Quorate encrypts snapshots
                      before the upload in any case.
                    enum:
                    - AES256
                    - aws:kms
                    type: string
                required:
                - bucket
                type: object
                x-kubernetes-validations:
                - fieldPath: .endpoint
                  message: 'An Azure object store without an endpoint is refused:
                    the endpoint selects the storage account. Set spec.objectStore.endpoint
                    to https://ACCOUNT.blob.core.windows.net. (backup-azure-endpoint)'
                  reason: FieldValueRequired
                  rule: '!has(self.provider) || self.provider != ''Azure'' || has(self.endpoint)'
                - fieldPath: .serverSideEncryption
                  message: 'This server-side encryption is refused: no snapshot could
                    be stored. With spec.objectStore.kmsKeyID, set serverSideEncryption
                    to aws:kms. For Azure, remove both fields, and configure the storage
                    account. (store-encryption)'
                  reason: FieldValueInvalid
                  rule: |-
                    has(self.provider) && self.provider == 'Azure'
                    ? !has(self.serverSideEncryption) && !has(self.kmsKeyID)
                    : !has(self.serverSideEncryption) || self.serverSideEncryption != 'AES256' || !has(self.kmsKeyID)
              recipients:
                description: |-
                  recipients lists additional age public keys that snapshots are encrypted
                  to, at most 10. Their owners can decrypt a snapshot with the age tool.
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
                  retention is the number of snapshots to keep, from 1 to 500. The oldest
                  are deleted first. Defaults to 48.
                format: int32
                maximum: 500
                minimum: 1
                type: integer
              schedule:
                description: |-
                  schedule is when snapshots are taken: a five-field cron expression in UTC,
                  or @hourly, @daily or @weekly.
                maxLength: 100
                minLength: 1
                pattern: ^(@hourly|@daily|@weekly|[^\s@]+(\s+[^\s]+){4})$
                type: string
            required:
            - identityRef
            - objectStore
            - schedule
            type: object
            x-kubernetes-validations:
            - fieldPath: .continuous
              message: 'This spec.continuous is refused: recording and listing the
                changes would overload the object store, or keep none of them. Set
                an interval from 5s to 10m, and a window of 1 to 20,000 intervals.
                (continuous-limits)'
              reason: FieldValueInvalid
              rule: |-
                !has(self.continuous) ||
                duration(self.continuous.interval).getSeconds() >= 5 && duration(self.continuous.interval).getSeconds() <= 600 &&
                duration(self.continuous.window) >= duration(self.continuous.interval) &&
                duration(self.continuous.window).getSeconds() <= 20000 * duration(self.continuous.interval).getSeconds()
            - fieldPath: .keep
              message: 'Retaining more than 400 snapshots with spec.keep is refused:
                the status could not list the oldest ones for a restore. Lower spec.retention
                or the numbers in spec.keep. (keep-limit)'
              reason: FieldValueInvalid
              rule: |-
                !has(self.keep) ||
                self.retention + self.keep.?daily.orValue(0) + self.keep.?weekly.orValue(0) + self.keep.?monthly.orValue(0) <= 400
            - fieldPath: .lifecycleExpirationDays
              message: 'This spec.lifecycleExpirationDays is refused: so many objects
                would accumulate that Quorate could not list them all. Hourly snapshots
                allow 366 days, more frequent ones allow proportionally fewer, and
                a continuous backup allows three days for each second of its interval.
                Take snapshots less often, raise spec.continuous.interval, or lower
                the age of the bucket''s rule and this field. (lifecycle-too-long)'
              reason: FieldValueInvalid
              rule: |-
                !has(self.lifecycleExpirationDays) ||
                (self.lifecycleExpirationDays <= 366 || !self.schedule.matches('^(@hourly|[^ ]+( +[*]){4})$')) &&
                (!self.schedule.matches('^[*]/[0-9]{1,2}( +[*]){4}$') || self.lifecycleExpirationDays <= 6 * int(self.schedule.find('[0-9]+'))) &&
                (!has(self.continuous) || self.lifecycleExpirationDays <= 3 * duration(self.continuous.interval).getSeconds())
            - fieldPath: .lifecycleExpirationDays
              message: 'This spec.lifecycleExpirationDays is refused: the bucket would
                delete snapshots that spec.retention (48 by default), spec.keep or
                spec.continuous.window needs. The window also needs the scheduled
                snapshot before its start. Lower those fields, or raise the age of
                the bucket''s rule and this field. (lifecycle-too-short)'
              reason: FieldValueInvalid
              rule: |-
                !has(self.lifecycleExpirationDays) ||
                // The daily, weekly and monthly snapshots must not expire.
                (!has(self.keep) ||
                  (!has(self.keep.daily) || self.keep.daily <= self.lifecycleExpirationDays) &&
                  (!has(self.keep.weekly) || 7 * self.keep.weekly <= self.lifecycleExpirationDays) &&
                  (!has(self.keep.monthly) || 30 * self.keep.monthly <= self.lifecycleExpirationDays)) &&
                // The schedule has at least this many hours between two snapshots.
                [self.schedule.matches('^(@weekly|[0-9]+ +[0-9]+ +[*] +[*] +[0-9A-Za-z]+$)') ? 168 :
                  self.schedule.matches('^(@daily|[0-9]+ +[0-9]+ )') ? 24 :
                  self.schedule.matches('^(@hourly|[0-9]+ )') ? 1 : 0].map(hours,
                  // The retained snapshots must not expire,
                  self.retention * hours <= 24 * self.lifecycleExpirationDays &&
                  // nor the window with the snapshot before its start.
                  (!has(self.continuous) || duration(self.continuous.window).getSeconds() + 3600 * hours <= 86400 * self.lifecycleExpirationDays))[0]
            - fieldPath: .endpoints
              message: 'These spec.endpoints are refused: every URL needs a scheme,
                and all need the same one. Begin each with https://, as in https://192.0.2.10:2379,
                or each with http://. (endpoints-one-scheme)'
              reason: FieldValueInvalid
              rule: '!has(self.endpoints) || self.endpoints.all(e, e.startsWith(''https:''))
                || self.endpoints.all(e, e.startsWith(''http:''))'
            - fieldPath: .endpoints
              message: 'This backup is refused: it must say in one way which cluster
                to back up. Set either spec.endpoints or spec.externalEtcdRef. (endpoints-or-external-etcd)'
              reason: FieldValueInvalid
              rule: has(self.endpoints) != has(self.externalEtcdRef)
          status:
            default:
              observedGeneration: -1
            description: |-
              status is the observed state of the backup, including its snapshots.
              Read-only.
            properties:
              conditions:
                description: |-
                  conditions describe the state of the backup. Ready: the last snapshot was
                  taken and verified. Reconciling and Stalled are present only while True.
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
              continuous:
                description: continuous reports the recorded changes.
                properties:
                  ranges:
                    description: |-
                      ranges lists what can be restored, newest first, at most 50. Between two
                      ranges is a gap, in which only snapshots can be restored.
                    items:
                      description: |-
                        RestorableRange is a period without a gap. Every revision in it can be
                        restored. Both ends are included.
                      properties:
                        from:
                          description: from is the earliest time that can be restored.
                          format: date-time
                          type: string
                        fromRevision:
                          description: fromRevision is the earliest revision that
                            can be restored.
                          format: int64
                          minimum: 0
                          type: integer
                        to:
                          description: to is the latest time that can be restored.
                          format: date-time
                          type: string
                        toRevision:
                          description: toRevision is the latest revision that can
                            be restored.
                          format: int64
                          minimum: 0
                          type: integer
                      required:
                      - from
                      - fromRevision
                      - to
                      - toRevision
                      type: object
                    maxItems: 50
                    type: array
                    x-kubernetes-list-type: atomic
                  recordedUntil:
                    description: |-
                      recordedUntil is the last time at which the object store was known to have
                      every change. Its age is how far the recording is behind.
                    format: date-time
                    type: string
                  verified:
                    description: |-
                      verified is when the recorded changes were last replayed from one snapshot
                      to the next, with an equal result.
                    format: date-time
                    type: string
                type: object
              earlierEtcds:
                description: |-
                  earlierEtcds lists the deleted Etcds of the same name whose data is still in
                  the object store, newest first, at most 10. For an ExternalEtcdBackup, it
                  lists the cluster as it was before each restore or replacement.
                items:
                  description: EarlierEtcd describes the last state of a deleted Etcd
                    in the object store.
                  properties:
                    restoreCommand:
                      description: |-
                        restoreCommand shows the plan of a restore of that state into the current
                        Etcd. For an ExternalEtcdBackup, it saves that state as a file.
                      maxLength: 1024
                      type: string
                    revision:
                      description: revision is the etcd revision of that state.
                      format: int64
                      minimum: 0
                      type: integer
                    snapshot:
                      description: snapshot is the snapshot that the state is built
                        from.
                      maxLength: 63
                      pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                      type: string
                    time:
                      description: time is when the Etcd had that state.
                      format: date-time
                      type: string
                  required:
                  - revision
                  - snapshot
                  - time
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              memberURLs:
                description: |-
                  memberURLs lists the client URLs that the voting members last advertised,
                  as far as they were shown to lead to the cluster at spec.endpoints.
                items:
                  maxLength: 300
                  type: string
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              observedBackupRequest:
                description: |-
                  observedBackupRequest is the last value of the
                  quorate.dev/backup-requested annotation for which a snapshot was taken.
                maxLength: 253
                type: string
              observedEndpoints:
                description: observedEndpoints is the value of spec.endpoints that
                  led to memberURLs.
                items:
                  description: URL is an HTTP or HTTPS URL with a host and a port,
                    and no path.
                  maxLength: 300
                  minLength: 1
                  pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                  type: string
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: |-
                  observedGeneration is the metadata.generation that this status reflects.
                  A value below 1 means that the controller has not seen the object yet.
                format: int64
                minimum: -1
                type: integer
              otherSnapshots:
                description: |-
                  otherSnapshots lists the imported, derived and concurrent snapshots and the
                  first parts of safety snapshots, newest first, at most 500. They count as no
                  backup and are never the default snapshot.
                items:
                  description: Snapshot describes a snapshot in the object store.
                  properties:
                    additional:
                      description: |-
                        additional is true if the snapshot was taken only for the continuous backup,
                        or after a restore. It does not count towards the retention. It is deleted
                        when the window no longer needs it or, without a window, together with the
                        snapshot before it.
                      type: boolean
                    authenticationEnabled:
                      description: |-
                        authenticationEnabled is true if the snapshot's metadata says that etcd
                        required authentication. Older versions of Quorate did not record that.
                      type: boolean
                    clusterID:
                      description: clusterID is the ID of the etcd cluster that the
                        snapshot was taken of.
                      maxLength: 16
                      type: string
                    concurrent:
                      description: |-
                        concurrent is true if the snapshot was taken of another cluster that ran at
                        the same time with this backup's name and keys, such as a restored copy. It
                        is listed in otherSnapshots, and is never deleted.
                      type: boolean
                    dataDisputed:
                      description: |-
                        dataDisputed is true if the Etcd's members had different data when the
                        snapshot was taken. The snapshot has one member's data, which may be wrong.
                      type: boolean
                    derivedFrom:
                      description: |-
                        derivedFrom is set if a restore built this snapshot for its target, and
                        names the snapshot that it started from. Such a snapshot is listed in
                        otherSnapshots.
                      maxLength: 63
                      type: string
                    firstPart:
                      description: |-
                        firstPart is true if the snapshot was taken as the first part of a safety
                        snapshot. It lacks the last writes before that restore, and is listed in
                        otherSnapshots. Recorded changes may need it as their base.
                      type: boolean
                    imported:
                      description: |-
                        imported is true if the snapshot was stored by `quorate backup import`. Such
                        a snapshot is listed in otherSnapshots.
                      type: boolean
                    inParts:
                      description: |-
                        inParts is true while a safety snapshot is stored as an earlier snapshot
                        and the changes since then. Quorate can restore it, and merges the parts
                        into an object with this name after the restore.
                      type: boolean
                    keptUntil:
                      description: |-
                        keptUntil is set if somebody has put the snapshot back into the object
                        store. It is not deleted before that time, whatever the retention.
                      format: date-time
                      type: string
                    keys:
                      description: keys is the number of keys in the snapshot.
                      format: int64
                      minimum: 0
                      type: integer
                    metadataSum:
                      description: |-
                        metadataSum is the checksum of an unsigned snapshot's metadata when it was
                        first seen: "sha256:" followed by 64 hexadecimal digits. If the metadata
                        changes, the snapshot is no longer accepted.
                      maxLength: 71
                      type: string
                    name:
                      description: |-
                        name is the object's name without the prefix, such as
                        etcd-20300102T150405Z.snapshot.age.
                      maxLength: 63
                      minLength: 1
                      type: string
                    ofEarlierEtcd:
                      description: |-
                        ofEarlierEtcd is true if the snapshot was taken of a deleted Etcd of the
                        same name, or of an external cluster before it was restored or replaced.
                      type: boolean
                    oldestRevision:
                      description: |-
                        oldestRevision is the earliest revision that the snapshot's history has.
                        It is unset for snapshots that older versions of Quorate took.
                      format: int64
                      minimum: 0
                      type: integer
                    origin:
                      description: |-
                        origin is the status.origin of an Etcd that had been restored or recovered
                        when the snapshot was taken.
                      properties:
                        empty:
                          description: empty is true if the Etcd started without data.
                          type: boolean
                        rebuilds:
                          description: |-
                            rebuilds lists the last times that the data went through
                            spec.etcd.restoreFrom, oldest first, at most 4.
                          items:
                            description: |-
                              Rebuild is the creation of an Etcd from a backup. The Etcd lacks what earlier
                              Etcds with its name wrote between dataTime and time.
                            properties:
                              dataTime:
                                description: |-
                                  dataTime is the time of the last state that was restored, or left out on
                                  purpose. It is unset if the data is of an Etcd with another name.
                                format: date-time
                                type: string
                              revision:
                                description: revision is the etcd revision of that
                                  state.
                                format: int64
                                minimum: 0
                                type: integer
                              time:
                                description: time is when the Etcd was restored.
                                format: date-time
                                type: string
                            required:
                            - revision
                            - time
                            type: object
                          maxItems: 4
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                    revision:
                      description: revision is the etcd revision of the snapshot.
                      format: int64
                      minimum: 0
                      type: integer
                    signed:
                      description: |-
                        signed is true if the snapshot's metadata is signed with a key derived
                        from the secrets bundle or the backup's identity. Older versions of
                        Quorate did not sign snapshots.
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
                    uncompressedSize:
                      description: |-
                        uncompressedSize is the size of a compressed snapshot after decompression,
                        in bytes. It is unset if the snapshot is not compressed.
                      format: int64
                      minimum: 0
                      type: integer
                    undoOf:
                      description: |-
                        undoOf is set on the safety snapshot taken before a restore, and names
                        that restore's operation.
                      maxLength: 253
                      type: string
                    verified:
                      description: verified is when the snapshot was last downloaded,
                        decrypted and opened.
                      format: date-time
                      type: string
                    withoutQuorum:
                      description: |-
                        withoutQuorum is true if etcd had no quorum when the snapshot was taken.
                        The snapshot has one member's data, and may lack the last acknowledged
                        writes.
                      type: boolean
                  required:
                  - name
                  - size
                  - time
                  type: object
                maxItems: 500
                type: array
                x-kubernetes-list-type: atomic
              overrides:
                description: |-
                  overrides lists the annotation quorate.dev/skip-protection if the Secret with
                  the backup's key has it, and can therefore be deleted.
                items:
                  description: |-
                    Override is an annotation that skips a check, on a cluster, on one of its objects
                    or Nodes, or on the Secret with the key of its backup.
                  properties:
                    annotation:
                      description: annotation is quorate.dev/skip-protection or quorate.dev/skip-restart-check.
                      maxLength: 63
                      type: string
                    fieldManager:
                      description: |-
                        fieldManager has set the annotation, according to the object's managedFields.
                        A client chooses this name itself, so it does not identify a user.
                      maxLength: 128
                      type: string
                    kind:
                      description: kind is the kind of the annotated object, such
                        as Pod.
                      maxLength: 63
                      type: string
                    name:
                      description: name is the name of the annotated object.
                      maxLength: 253
                      type: string
                    since:
                      description: since is the earliest time at which the annotation
                        is known to have been set.
                      format: date-time
                      type: string
                    uid:
                      description: uid tells the annotated object from an earlier
                        one with the same name.
                      maxLength: 63
                      type: string
                  required:
                  - annotation
                  - kind
                  - name
                  - since
                  type: object
                maxItems: 1
                type: array
                x-kubernetes-list-type: atomic
              probedStore:
                description: |-
                  probedStore is a fingerprint of the object store and the credentials whose
                  conditional writes were last tested. The condition RestoreReady has the
                  result.
                maxLength: 64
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
              safety:
                description: |-
                  safety is the progress of a safety snapshot that is taken in two parts. It
                  is set only during a restore.
                properties:
                  base:
                    description: |-
                      base names the first part, once that snapshot is verified and the later
                      changes are being recorded.
                    maxLength: 63
                    type: string
                  failure:
                    description: |-
                      failure says why the changes cannot be used. The restore then stops the
                      writes for a whole snapshot.
                    maxLength: 1024
                    type: string
                  requested:
                    description: requested is the time of the request that this status
                      answers.
                    format: date-time
                    type: string
                required:
                - requested
                type: object
              signedSince:
                description: |-
                  signedSince is when a signed snapshot was first seen in the object store.
                  After that, an unsigned snapshot is accepted only if it is already listed
                  in snapshots.
                format: date-time
                type: string
              snapshots:
                description: |-
                  snapshots lists the snapshots in the object store, newest first, at most
                  500. It is refreshed after each backup and each pruning.
                items:
                  description: Snapshot describes a snapshot in the object store.
                  properties:
                    additional:
                      description: |-
                        additional is true if the snapshot was taken only for the continuous backup,
                        or after a restore. It does not count towards the retention. It is deleted
                        when the window no longer needs it or, without a window, together with the
                        snapshot before it.
                      type: boolean
                    authenticationEnabled:
                      description: |-
                        authenticationEnabled is true if the snapshot's metadata says that etcd
                        required authentication. Older versions of Quorate did not record that.
                      type: boolean
                    clusterID:
                      description: clusterID is the ID of the etcd cluster that the
                        snapshot was taken of.
                      maxLength: 16
                      type: string
                    concurrent:
                      description: |-
                        concurrent is true if the snapshot was taken of another cluster that ran at
                        the same time with this backup's name and keys, such as a restored copy. It
                        is listed in otherSnapshots, and is never deleted.
                      type: boolean
                    dataDisputed:
                      description: |-
                        dataDisputed is true if the Etcd's members had different data when the
                        snapshot was taken. The snapshot has one member's data, which may be wrong.
                      type: boolean
                    derivedFrom:
                      description: |-
                        derivedFrom is set if a restore built this snapshot for its target, and
                        names the snapshot that it started from. Such a snapshot is listed in
                        otherSnapshots.
                      maxLength: 63
                      type: string
                    firstPart:
                      description: |-
                        firstPart is true if the snapshot was taken as the first part of a safety
                        snapshot. It lacks the last writes before that restore, and is listed in
                        otherSnapshots. Recorded changes may need it as their base.
                      type: boolean
                    imported:
                      description: |-
                        imported is true if the snapshot was stored by `quorate backup import`. Such
                        a snapshot is listed in otherSnapshots.
                      type: boolean
                    inParts:
                      description: |-
                        inParts is true while a safety snapshot is stored as an earlier snapshot
                        and the changes since then. Quorate can restore it, and merges the parts
                        into an object with this name after the restore.
                      type: boolean
                    keptUntil:
                      description: |-
                        keptUntil is set if somebody has put the snapshot back into the object
                        store. It is not deleted before that time, whatever the retention.
                      format: date-time
                      type: string
                    keys:
                      description: keys is the number of keys in the snapshot.
                      format: int64
                      minimum: 0
                      type: integer
                    metadataSum:
                      description: |-
                        metadataSum is the checksum of an unsigned snapshot's metadata when it was
                        first seen: "sha256:" followed by 64 hexadecimal digits. If the metadata
                        changes, the snapshot is no longer accepted.
                      maxLength: 71
                      type: string
                    name:
                      description: |-
                        name is the object's name without the prefix, such as
                        etcd-20300102T150405Z.snapshot.age.
                      maxLength: 63
                      minLength: 1
                      type: string
                    ofEarlierEtcd:
                      description: |-
                        ofEarlierEtcd is true if the snapshot was taken of a deleted Etcd of the
                        same name, or of an external cluster before it was restored or replaced.
                      type: boolean
                    oldestRevision:
                      description: |-
                        oldestRevision is the earliest revision that the snapshot's history has.
                        It is unset for snapshots that older versions of Quorate took.
                      format: int64
                      minimum: 0
                      type: integer
                    origin:
                      description: |-
                        origin is the status.origin of an Etcd that had been restored or recovered
                        when the snapshot was taken.
                      properties:
                        empty:
                          description: empty is true if the Etcd started without data.
                          type: boolean
                        rebuilds:
                          description: |-
                            rebuilds lists the last times that the data went through
                            spec.etcd.restoreFrom, oldest first, at most 4.
                          items:
                            description: |-
                              Rebuild is the creation of an Etcd from a backup. The Etcd lacks what earlier
                              Etcds with its name wrote between dataTime and time.
                            properties:
                              dataTime:
                                description: |-
                                  dataTime is the time of the last state that was restored, or left out on
                                  purpose. It is unset if the data is of an Etcd with another name.
                                format: date-time
                                type: string
                              revision:
                                description: revision is the etcd revision of that
                                  state.
                                format: int64
                                minimum: 0
                                type: integer
                              time:
                                description: time is when the Etcd was restored.
                                format: date-time
                                type: string
                            required:
                            - revision
                            - time
                            type: object
                          maxItems: 4
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                    revision:
                      description: revision is the etcd revision of the snapshot.
                      format: int64
                      minimum: 0
                      type: integer
                    signed:
                      description: |-
                        signed is true if the snapshot's metadata is signed with a key derived
                        from the secrets bundle or the backup's identity. Older versions of
                        Quorate did not sign snapshots.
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
                    uncompressedSize:
                      description: |-
                        uncompressedSize is the size of a compressed snapshot after decompression,
                        in bytes. It is unset if the snapshot is not compressed.
                      format: int64
                      minimum: 0
                      type: integer
                    undoOf:
                      description: |-
                        undoOf is set on the safety snapshot taken before a restore, and names
                        that restore's operation.
                      maxLength: 253
                      type: string
                    verified:
                      description: verified is when the snapshot was last downloaded,
                        decrypted and opened.
                      format: date-time
                      type: string
                    withoutQuorum:
                      description: |-
                        withoutQuorum is true if etcd had no quorum when the snapshot was taken.
                        The snapshot has one member's data, and may lack the last acknowledged
                        writes.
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
