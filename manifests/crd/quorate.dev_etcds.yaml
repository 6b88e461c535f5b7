# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: etcds.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: Etcd
    listKind: EtcdList
    plural: etcds
    shortNames:
    - qe
    singular: etcd
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The desired number of members
      jsonPath: .spec.replicas
      name: Desired
      type: integer
    - description: The replica count of the StatefulSet
      jsonPath: .status.replicas
      name: Current
      type: integer
    - description: Whether enough voters are healthy to commit writes
      jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - description: The membership change in progress
      jsonPath: .status.conditions[?(@.type=="ScaleOperationInProgress")].reason
      name: Operation
      type: string
    - description: The result of the last reconcile
      jsonPath: .status.lastOperation.state
      name: State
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
    - description: The etcd cluster ID
      jsonPath: .status.clusterID
      name: Cluster ID
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: The reason of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - description: The size of the largest database file
      jsonPath: .status.space.size
      name: Size
      type: string
    - description: The database size at which etcd rejects writes
      jsonPath: .status.space.quota
      name: Quota
      type: string
    - description: The part of the database that defragmentation would not free
      jsonPath: .status.space.inUse
      name: In Use
      priority: 1
      type: string
    - description: The etcd version
      jsonPath: .status.version
      name: Version
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Etcd is an etcd cluster that runs as a StatefulSet. To resize it, edit
          spec.replicas or use `kubectl scale`. The controller adds and removes
          members one at a time, and only while the cluster keeps quorum.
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
              autoRepair:
                description: |-
                  autoRepair lets the controller repair a member that stays unhealthy while
                  the others have a quorum. It restarts a member that hangs, and replaces a
                  member whose data is damaged or wrong, or whose Node no longer exists.
                  Defaults to true. If it is false, the status gives the command instead. A
                  member whose volume is empty is replaced in either case.
                type: boolean
              deletionProtection:
                description: |-
                  deletionProtection rejects requests to delete this Etcd or its namespace.
                  If it is unset, the Etcd is protected once it has formed a cluster, which
                  status.clusterID shows. If it is true, the Etcd is protected from its
                  creation. Set it to false before you delete the Etcd.
                type: boolean
              etcd:
                description: etcd configures etcd itself. All of its fields are optional.
                properties:
                  additionalAdvertisePeerURLs:
                    description: |-
                      additionalAdvertisePeerURLs gives each member peer URLs at which members
                      outside this Kubernetes cluster reach it. You provide the load balancers or
                      node ports. It requires peer TLS, and turns off etcd's comparison of a peer's
                      certificate with its source address. Setting or unsetting it starts a
                      rolling update. A URL that a voter advertises cannot be removed while the
                      cluster is shared.
                    items:
                      description: |-
                        MemberPeerURLs are the peer URLs that a member has beside its name in the
                        Kubernetes cluster's DNS.
                      properties:
                        memberName:
                          description: memberName is the name of the member and of
                            its pod, such as orders-0.
                          maxLength: 63
                          minLength: 1
                          type: string
                        urls:
                          description: |-
                            urls lists 1 to 4 URLs that lead to this member's peer port and to no other
                            member, such as https://orders-0.example.com:2380.
                          items:
                            description: URL is an HTTP or HTTPS URL with a host and
                              a port, and no path.
                            maxLength: 300
                            minLength: 1
                            pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                            type: string
                          maxItems: 4
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - memberName
                      - urls
                      type: object
                    maxItems: 9
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  auth:
                    description: auth enables etcd's authentication, and lists the
                      users of your applications.
                    properties:
                      disabled:
                        description: |-
                          disabled turns authentication off, and keeps the users and roles. It must
                          have taken effect before auth can be removed.
                        type: boolean
                      rootPasswordSecretRef:
                        description: |-
                          rootPasswordSecretRef names the Secret with the password of the etcd user
                          root, under the key etcd-root-password. The controller creates that user,
                          and changes its password when the Secret changes. It is optional if the Etcd
                          verifies client certificates, and root then has no password.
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
                      tokenLifetimeSeconds:
                        description: |-
                          tokenLifetimeSeconds is how long a login with a password lasts, from one
                          minute to one year. Defaults to 30 days. A change starts a rolling update.
                        format: int32
                        maximum: 31536000
                        minimum: 60
                        type: integer
                      users:
                        description: |-
                          users are the etcd users of your applications, at most 64. The controller
                          writes the credentials of each into the Secret NAME-quorate-user-USER, and
                          revokes them when the user is removed from this list. A restore waits until
                          the users are set again, at most for the progress deadline. With your own
                          certificates, deleting a user's Secret resets its username to the name here.
                        items:
                          description: EtcdUser is an etcd user that the controller
                            manages.
                          properties:
                            keys:
                              description: keys are the key prefixes that the user
                                can access, from 1 to 16.
                              items:
                                description: KeyAccess grants access to all keys with
                                  a prefix.
                                properties:
                                  access:
                                    description: access is what the user can do with
                                      these keys.
                                    enum:
                                    - Read
                                    - Write
                                    - ReadWrite
                                    type: string
                                  prefix:
                                    description: prefix is the beginning of the keys,
                                      such as /registry/.
                                    maxLength: 256
                                    minLength: 1
                                    type: string
                                required:
                                - access
                                - prefix
                                type: object
                              maxItems: 16
                              minItems: 1
                              type: array
                              x-kubernetes-list-type: atomic
                            login:
                              default: Certificate
                              description: |-
                                login is how the user proves its identity. Certificate needs TLS on the
                                client port. Defaults to Certificate.
                              enum:
                              - Certificate
                              - Password
                              type: string
                            name:
                              description: name identifies the user and its Secret.
                                It cannot be root.
                              maxLength: 40
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                          required:
                          - keys
                          - name
                          type: object
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .users
                      message: 'A user named root is refused: Quorate manages root
                        through rootPasswordSecretRef. Choose another name. (user-not-root)'
                      reason: FieldValueInvalid
                      rule: '!has(self.users) || self.users.all(u, u.name != ''root'')'
                    - fieldPath: .users
                      message: 'This list of users is refused: it has a name twice,
                        or a user has a prefix twice. Merge the entries. (users-unique)'
                      reason: FieldValueInvalid
                      rule: |-
                        !has(self.users) || self.users.all(u, self.users.exists_one(other, other.name == u.name)
                          && u.keys.all(k, u.keys.exists_one(other, other.prefix == k.prefix)))
                  autoCompaction:
                    description: |-
                      autoCompaction configures how much key history etcd keeps. Defaults to
                      status.autoCompaction, which is one hour for a new cluster.
                    properties:
                      mode:
                        description: |-
                          mode is Periodic, Revision or Never. With Never, the controller does not
                          compact the history even if the database is full.
                        enum:
                        - Periodic
                        - Revision
                        - Never
                        type: string
                      retention:
                        description: |-
                          retention is a duration for Periodic, such as 30m or 1h, or a number of
                          revisions for Revision, such as "10000". It must be unset for Never.
                        maxLength: 16
                        type: string
                    required:
                    - mode
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .retention
                      message: 'This retention is refused: it does not match the compaction
                        mode. Use a duration such as 30m or 1h for mode Periodic,
                        a number of revisions for mode Revision, and no retention
                        for mode Never. (compaction-retention)'
                      reason: FieldValueInvalid
                      rule: |-
                        !has(self.retention) ? self.mode == 'Never'
                        : self.mode == 'Periodic' && self.retention.matches('^[1-9][0-9]{0,5}[smh]$')
                          || self.mode == 'Revision' && self.retention.matches('^[1-9][0-9]*$')
                  bootstrapWithExistingCluster:
                    description: |-
                      bootstrapWithExistingCluster makes this Etcd join an existing etcd cluster
                      instead of forming a new one. It can be added only at creation. To finish
                      the migration, remove entries from its members list or unset it: the
                      controller then removes those members from the cluster.
                    properties:
                      clientEndpoints:
                        description: |-
                          clientEndpoints lists 1 to 10 client URLs of the existing cluster, such as
                          https://etcd-0.example.com:2379.
                        items:
                          description: URL is an HTTP or HTTPS URL with a host and
                            a port, and no path.
                          maxLength: 300
                          minLength: 1
                          pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                          type: string
                        maxItems: 10
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: atomic
                      members:
                        description: |-
                          members lists the 1 to 10 members of the existing cluster, in any order.
                          The list cannot be changed until every member of this Etcd has joined.
                        items:
                          description: BootstrapMember is a member of the existing
                            cluster.
                          properties:
                            name:
                              description: name is the member's name in etcd.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            peerURLs:
                              description: |-
                                peerURLs lists the member's 1 to 5 peer URLs, such as
                                https://etcd-0.example.com:2380.
                              items:
                                description: URL is an HTTP or HTTPS URL with a host
                                  and a port, and no path.
                                maxLength: 300
                                minLength: 1
                                pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                                type: string
                              maxItems: 5
                              minItems: 1
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - name
                          - peerURLs
                          type: object
                        maxItems: 10
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - clientEndpoints
                    - members
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .members
                      message: 'Listing a bootstrap member twice is refused: members
                        are identified by name when they are removed. List each member
                        once, with all of its peer URLs. (bootstrap-names-unique)'
                      reason: FieldValueInvalid
                      rule: self.members.all(m, self.members.exists_one(n, n.name
                        == m.name))
                  clientCertificates:
                    description: |-
                      clientCertificates controls whether clients that connect with TLS need a
                      certificate. With Ignored, only the members present one, so it needs auth
                      or insecure. Defaults to Required.
                    enum:
                    - Required
                    - Ignored
                    type: string
                  clientPort:
                    default: 2379
                    description: clientPort is the port for client traffic. Defaults
                      to 2379.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  clientTLS:
                    description: |-
                      clientTLS enables TLS on the client port, with your own certificates.
                      The members also need peerTLS, or tls with clients set to false.
                    properties:
                      caSecretRef:
                        description: |-
                          caSecretRef names a Secret whose ca.crt is trusted instead of the ca.crt
                          in the certificates' Secrets. It can contain two CAs during a CA rotation.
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
                      clientSecretRef:
                        description: |-
                          clientSecretRef names the Secret with the client certificate that the
                          controller and the agents use to connect to etcd. It must contain tls.crt,
                          tls.key and ca.crt. If clientCertificates is Ignored, it can be the
                          server's Secret.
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
                      serverSecretRef:
                        description: |-
                          serverSecretRef names the Secret with the members' server certificate
                          (tls.crt and tls.key) and the CA that verifies client certificates
                          (ca.crt).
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
                    - clientSecretRef
                    - serverSecretRef
                    type: object
                  defragmentation:
                    description: defragmentation configures when the controller defragments
                      the members.
                    properties:
                      mode:
                        description: |-
                          mode is Automatic or Never. Defaults to Automatic. With Never, the
                          controller does not defragment even if the database is full.
                        enum:
                        - Automatic
                        - Never
                        type: string
                      window:
                        description: |-
                          window is the time of day, in UTC, in which defragmentation may start,
                          such as 22:00-04:30. Defaults to any time. A full database is defragmented
                          at once, because it accepts no writes.
                        maxLength: 11
                        pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]-([01][0-9]|2[0-3]):[0-5][0-9]$
                        type: string
                    type: object
                  image:
                    description: |-
                      image is the full reference of the etcd container image. It takes
                      precedence over version. If both are set, version must match the etcd
                      version in the image.
                    maxLength: 512
                    pattern: ^[-A-Za-z0-9._:/@\[\]]*$
                    type: string
                  insecure:
                    description: |-
                      insecure allows settings that admit unauthenticated clients or peers. An
                      Etcd that is created with insecure, and without tls, clientTLS and peerTLS,
                      uses plain HTTP. Setting or removing it later changes no protocol.
                    type: boolean
                  metricsPort:
                    description: |-
                      metricsPort makes each member serve etcd's own metrics at this port, such
                      as 2381, over plain HTTP and without authentication.
                    format: int32
                    maximum: 65535
                    minimum: 1024
                    type: integer
                  options:
                    additionalProperties:
                      description: OptionValue is the value of an etcd option, written
                        as a string or as an integer.
                      maxLength: 1024
                      x-kubernetes-int-or-string: true
                    description: |-
                      options sets etcd's own options by their names, such as max-txn-ops or
                      log-level. Quote true and false. A change starts a rolling update, which is
                      undone if the first member crashes.
                    maxProperties: 32
                    type: object
                  peerPort:
                    default: 2380
                    description: |-
                      peerPort is the port for traffic between members. Defaults to 2380. It
                      cannot be changed after the cluster has formed.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  peerTLS:
                    description: |-
                      peerTLS enables TLS between members, with your own certificates. It can be
                      added to a running Etcd, and its Secret can be changed. TLS between members
                      cannot be turned off after the cluster has formed.
                    properties:
                      caSecretRef:
                        description: |-
                          caSecretRef names a Secret whose ca.crt is trusted instead of the ca.crt
                          in the certificate's Secret. It can contain two CAs during a CA rotation.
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
                      secretRef:
                        description: |-
                          secretRef names the Secret with the certificate that members present to
                          each other, both as server and as client. It must contain tls.crt, tls.key
                          and ca.crt.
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
                    - secretRef
                    type: object
                  quota:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      quota is the database size at which etcd raises its NOSPACE alarm and
                      rejects writes, such as 4Gi. It must be between 64Mi and 16Gi, and should
                      be at most 40% of spec.storage.size. Defaults to a quarter of the smallest
                      volume, up to 8Gi; the default can be higher for an adopted, migrated or
                      restored cluster. The default of an existing cluster never decreases.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  quotaBackendBytes:
                    description: |-
                      quotaBackendBytes is the quota as a number of bytes. It cannot be set
                      together with quota.
                    format: int64
                    maximum: 17179869184
                    minimum: 67108864
                    type: integer
                  restoreFrom:
                    description: |-
                      restoreFrom creates this Etcd from a backup, with a new cluster ID. It can be
                      corrected until the cluster has formed. After that it has no effect, and can
                      be added or changed for the case that the Etcd has to be created again.
                    properties:
                      allowOutdated:
                        description: |-
                          allowOutdated restores the data even if an earlier Etcd with this name has
                          left newer data, in this store or in that of one of this Etcd's EtcdBackups.
                          Without it, the Etcd waits in that case, because restoreFrom was probably
                          left over from an earlier restore.
                        type: boolean
                      identityRef:
                        description: |-
                          identityRef names the Secret that contains the backup's age identity under
                          the key "identity".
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
                      objectStore:
                        description: objectStore is where the snapshot is stored.
                        properties:
                          bucket:
                            description: bucket is the name of the bucket, or of the
                              Azure container.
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
                            description: region is the region of an S3 store. Defaults
                              to us-east-1.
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
                            the endpoint selects the storage account. Set spec.etcd.restoreFrom.objectStore.endpoint
                            to https://ACCOUNT.blob.core.windows.net. (restore-from-azure-endpoint)'
                          reason: FieldValueRequired
                          rule: '!has(self.provider) || self.provider != ''Azure''
                            || has(self.endpoint)'
                      snapshot:
                        description: |-
                          snapshot is the name of the snapshot, as shown by `quorate backup list`.
                          Set either snapshot or target.
                        maxLength: 63
                        pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                        type: string
                      sourceEtcd:
                        description: |-
                          sourceEtcd is the Etcd that the snapshot must have been taken from, as
                          NAMESPACE/NAME. Set it if several Etcds share an identity, so that nobody
                          who can write to the bucket can substitute another Etcd's snapshot.
                        maxLength: 127
                        pattern: ^[a-z0-9-]+/[a-z0-9-]+$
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
                    required:
                    - identityRef
                    - objectStore
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .target
                      message: 'This restore is refused: spec.etcd.restoreFrom must
                        select exactly one state. Set either snapshot, or target with
                        one of time, revision and latest. To start from a certain
                        snapshot, set target.baseSnapshot. (restore-from-source)'
                      reason: FieldValueInvalid
                      rule: |-
                        has(self.target)
                          ? !has(self.snapshot) && [has(self.target.time), has(self.target.revision), has(self.target.latest) && self.target.latest].exists_one(set, set)
                          : has(self.snapshot)
                  tls:
                    description: |-
                      tls configures the certificates that the controller issues and renews.
                      Clients mount the Secret NAME-client-tls. A new Etcd without tls, clientTLS,
                      peerTLS and insecure behaves as with an empty tls, unless it takes over
                      the data or the members of an open cluster. Add tls to close an open Etcd.
                    properties:
                      clients:
                        description: |-
                          clients controls whether the controller issues the certificates of the
                          client port. Defaults to true. Set it to false to use clientTLS instead, or
                          to add TLS between members before the clients switch.
                        type: boolean
                      dnsNames:
                        description: |-
                          dnsNames are added to the server certificate, which always has the names of
                          the Services. At most 16.
                        items:
                          description: DNSName is a host name in lower case, which
                            may begin with a wildcard.
                          maxLength: 253
                          pattern: ^(\*\.)?[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          type: string
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: atomic
                      ipAddresses:
                        description: |-
                          ipAddresses are added to the server certificate, for clients that connect
                          to the address of a load balancer. At most 16.
                        items:
                          description: IPAddress is an IPv4 or IPv6 address.
                          maxLength: 45
                          type: string
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: atomic
                      overlapSeconds:
                        description: |-
                          overlapSeconds is how long clients have to reload their Secret in each of
                          the two phases of a CA rotation, from 120 seconds to 90 days. Defaults to
                          one day.
                        format: int32
                        maximum: 7776000
                        minimum: 120
                        type: integer
                      peers:
                        description: |-
                          peers controls whether members use TLS between each other. Defaults to
                          true. Set it to false to join a cluster without peer TLS. It is ignored if
                          peerTLS is set.
                        type: boolean
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .ipAddresses
                      message: 'An entry of ipAddresses is refused: it is not an IP
                        address. Write addresses such as 192.0.2.10, without a port
                        or a prefix length, and list host names in dnsNames. (tls-ip-addresses)'
                      reason: FieldValueInvalid
                      rule: '!has(self.ipAddresses) || self.ipAddresses.all(a, isIP(a))'
                  version:
                    description: |-
                      version is the etcd version, from 3.5 to 3.7, such as 3.6.16 or v3.6.16.
                      It can change by only one minor version at a time. If neither version nor
                      image is set, the members run status.version, which starts as the
                      operator's default for new clusters.
                    maxLength: 16
                    pattern: ^v?3\.[5-7]\.[0-9]+$
                    type: string
                type: object
                x-kubernetes-validations:
                - fieldPath: .auth
                  message: 'spec.etcd.auth without rootPasswordSecretRef is refused:
                    this Etcd verifies no client certificates, so nobody could log
                    in as root. Set rootPasswordSecretRef, or set tls and leave clientCertificates
                    at Required. (auth-needs-password-or-tls)'
                  reason: FieldValueInvalid
                  rule: |-
                    !has(self.auth) || has(self.auth.rootPasswordSecretRef)
                    || (has(self.clientTLS) || (has(self.tls) ? self.tls.?clients.orValue(true) : !has(self.peerTLS)))
                      && (!has(self.clientCertificates) || self.clientCertificates != 'Ignored')
                - fieldPath: .metricsPort
                  message: 'This metricsPort is refused: etcd or its agent already
                    listens on it. Use another port, such as 2381. (metrics-port-distinct)'
                  reason: FieldValueInvalid
                  rule: '!has(self.metricsPort) || self.metricsPort != self.clientPort
                    && self.metricsPort != self.peerPort && self.metricsPort != 8081'
                - fieldPath: .additionalAdvertisePeerURLs
                  message: 'These additional peer URLs are refused: without peer TLS,
                    anybody who reaches them could read and change all data. Set spec.etcd.tls
                    or spec.etcd.peerTLS, and write each URL as https://host:port
                    in lower case. (peer-urls-need-tls)'
                  reason: FieldValueInvalid
                  rule: |-
                    !has(self.additionalAdvertisePeerURLs)
                    || (has(self.peerTLS) || (has(self.tls) ? self.tls.?peers.orValue(true) : !has(self.clientTLS)))
                      && self.additionalAdvertisePeerURLs.all(m, m.urls.all(u, u.matches(r'^https://([a-z0-9-]+(\.[a-z0-9-]+)*|\[[0-9a-f:]+\]):[0-9]+$')))
                - fieldPath: .quota
                  message: 'This quota is refused: it must be between 64Mi and 16Gi,
                    and cannot be set together with quotaBackendBytes. Set only quota,
                    for example to 4Gi. (quota-in-range)'
                  reason: FieldValueInvalid
                  rule: |-
                    !has(self.quota) || !has(self.quotaBackendBytes)
                      && !quantity(string(self.quota)).isLessThan(quantity('64Mi'))
                      && !quantity(string(self.quota)).isGreaterThan(quantity('16Gi'))
                - fieldPath: .tls
                  message: 'Setting both tls and clientTLS is refused: the client
                    port has one certificate. Use tls to let Quorate issue it, or
                    clientTLS for your own. To let Quorate issue only the peer certificate,
                    set tls.clients to false. (tls-or-client-tls)'
                  reason: FieldValueForbidden
                  rule: '!(has(self.tls) && self.tls.?clients.orValue(true) && has(self.clientTLS))'
                - fieldPath: .auth
                  message: 'A user with login Certificate is refused: this Etcd verifies
                    no client certificates, so the user could not log in. Set login
                    to Password, or set tls and leave clientCertificates at Required.
                    (user-needs-certificates)'
                  reason: FieldValueInvalid
                  rule: |-
                    !self.?auth.?users.hasValue() || self.auth.users.all(u, u.login == 'Password')
                    || (has(self.clientTLS) || (has(self.tls) ? self.tls.?clients.orValue(true) : !has(self.peerTLS)))
                      && (!has(self.clientCertificates) || self.clientCertificates != 'Ignored')
              networkPolicy:
                description: |-
                  networkPolicy creates a NetworkPolicy that admits only the members, the
                  manager and the listed clients to the member pods. Removing the field
                  deletes the NetworkPolicy.
                properties:
                  clients:
                    description: clients lists the pods that can connect to the client
                      port.
                    items:
                      description: NetworkClient selects pods in one namespace.
                      properties:
                        namespace:
                          description: namespace is the namespace of the pods. Defaults
                            to the Etcd's namespace.
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        podLabels:
                          additionalProperties:
                            description: LabelValue is the value of a label.
                            maxLength: 63
                            type: string
                          description: |-
                            podLabels are labels that the pods must have. If it is empty, all pods of
                            the namespace are selected.
                          maxProperties: 8
                          type: object
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  metricsClients:
                    description: metricsClients lists the pods that can connect to
                      spec.etcd.metricsPort.
                    items:
                      description: NetworkClient selects pods in one namespace.
                      properties:
                        namespace:
                          description: namespace is the namespace of the pods. Defaults
                            to the Etcd's namespace.
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        podLabels:
                          additionalProperties:
                            description: LabelValue is the value of a label.
                            maxLength: 63
                            type: string
                          description: |-
                            podLabels are labels that the pods must have. If it is empty, all pods of
                            the namespace are selected.
                          maxProperties: 8
                          type: object
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              paused:
                description: |-
                  paused stops the controller from changing the members and their objects.
                  The status is still updated, and backups continue. A deletion of the Etcd
                  or a running EtcdOperation still finishes, and new EtcdOperations are
                  refused.
                type: boolean
              pod:
                description: pod configures the scheduling, resources and metadata
                  of the member pods.
                properties:
                  agentResources:
                    description: |-
                      agentResources are the requests and limits of the agent containers that
                      run next to etcd. Requests default to 10m CPU and 32Mi of memory, and
                      limits to 500m CPU and 256Mi of memory.
                    properties:
                      limits:
                        description: limits are the maximum resources that the container
                          can use.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is a number of cores, such as 500m or
                              2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is a number of bytes, such as 512Mi.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                        type: object
                      requests:
                        description: requests are the resources reserved for the container.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is a number of cores, such as 500m or
                              2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is a number of bytes, such as 512Mi.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                        type: object
                    type: object
                  annotations:
                    additionalProperties:
                      description: AnnotationValue is the value of an annotation.
                      maxLength: 4096
                      type: string
                    description: annotations are added to the pods, except those that
                      begin with quorate.dev/.
                    maxProperties: 32
                    type: object
                  antiAffinity:
                    description: |-
                      antiAffinity controls whether members can share a node. With Required,
                      each member needs its own node. With Preferred, members share a node if no
                      other node fits, so losing that node can break quorum. Use Preferred only
                      for development, such as on a single-node cluster. Defaults to Required.
                    enum:
                    - Required
                    - Preferred
                    type: string
                  imagePullSecrets:
                    description: |-
                      imagePullSecrets names the Secrets used to pull the pods' images, at most
                      8.
                    items:
                      description: LocalRef refers to an object in the same namespace.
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
                    maxItems: 8
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  labels:
                    additionalProperties:
                      description: LabelValue is the value of a label.
                      maxLength: 63
                      type: string
                    description: labels are added to the pods. The controller's own
                      labels take precedence.
                    maxProperties: 32
                    type: object
                  nodeAffinity:
                    description: nodeAffinity restricts the pods to nodes, or prefers
                      some nodes.
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          preferredDuringSchedulingIgnoredDuringExecution ranks the nodes. At most 8
                          terms.
                        items:
                          description: PreferredNodes adds a weight to the nodes that
                            match a term.
                          properties:
                            preference:
                              description: preference selects the nodes.
                              properties:
                                matchExpressions:
                                  description: matchExpressions lists 1 to 8 requirements
                                    on the nodes' labels.
                                  items:
                                    description: NodeRequirement is a requirement
                                      on one label of a node.
                                    properties:
                                      key:
                                        description: key is the label.
                                        maxLength: 316
                                        type: string
                                      operator:
                                        description: operator is In, NotIn, Exists,
                                          DoesNotExist, Gt or Lt.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        - Gt
                                        - Lt
                                        type: string
                                      values:
                                        description: values are what the operator
                                          compares the label with. At most 32.
                                        items:
                                          description: LabelValue is the value of
                                            a label.
                                          maxLength: 63
                                          type: string
                                        maxItems: 32
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 8
                                  minItems: 1
                                  type: array
                                  x-kubernetes-list-type: atomic
                              required:
                              - matchExpressions
                              type: object
                            weight:
                              description: weight is from 1 to 100.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                          required:
                          - preference
                          - weight
                          type: object
                        maxItems: 8
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          requiredDuringSchedulingIgnoredDuringExecution selects the nodes that can
                          run a member.
                        properties:
                          nodeSelectorTerms:
                            description: nodeSelectorTerms lists 1 to 8 terms.
                            items:
                              description: NodeSelectorTerm selects the nodes that
                                match all of its expressions.
                              properties:
                                matchExpressions:
                                  description: matchExpressions lists 1 to 8 requirements
                                    on the nodes' labels.
                                  items:
                                    description: NodeRequirement is a requirement
                                      on one label of a node.
                                    properties:
                                      key:
                                        description: key is the label.
                                        maxLength: 316
                                        type: string
                                      operator:
                                        description: operator is In, NotIn, Exists,
                                          DoesNotExist, Gt or Lt.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        - Gt
                                        - Lt
                                        type: string
                                      values:
                                        description: values are what the operator
                                          compares the label with. At most 32.
                                        items:
                                          description: LabelValue is the value of
                                            a label.
                                          maxLength: 63
                                          type: string
                                        maxItems: 32
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  maxItems: 8
                                  minItems: 1
                                  type: array
                                  x-kubernetes-list-type: atomic
                              required:
                              - matchExpressions
                              type: object
                            maxItems: 8
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - nodeSelectorTerms
                        type: object
                    type: object
                  nodeSelector:
                    additionalProperties:
                      description: LabelValue is the value of a label.
                      maxLength: 63
                      type: string
                    description: nodeSelector restricts the pods to nodes that have
                      these labels.
                    maxProperties: 32
                    type: object
                  priorityClassName:
                    description: |-
                      priorityClassName is the PriorityClass of the pods. Defaults to
                      quorate-etcd, which preempts no other pod, unless the condition
                      PriorityOmitted says why not.
                    maxLength: 253
                    type: string
                  resources:
                    description: |-
                      resources are the requests and limits of the etcd container. CPU without a
                      request or a limit gets a request of 100m, and memory one of 256Mi, unless
                      the condition RequestsOmitted says why not. There is no default limit,
                      because a limit that is too low kills etcd under load. If the namespace
                      has a ResourceQuota on limits, set them here or with a LimitRange.
                    properties:
                      limits:
                        description: limits are the maximum resources that the container
                          can use.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is a number of cores, such as 500m or
                              2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is a number of bytes, such as 512Mi.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                        type: object
                      requests:
                        description: requests are the resources reserved for the container.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is a number of cores, such as 500m or
                              2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is a number of bytes, such as 512Mi.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                        type: object
                    type: object
                  securityContext:
                    description: securityContext sets the user and the groups of the
                      pods.
                    properties:
                      assignedByPlatform:
                        description: |-
                          assignedByPlatform turns off the defaults of the other fields, so that a
                          platform such as OpenShift can assign the IDs.
                        type: boolean
                      fsGroup:
                        description: fsGroup is the group that owns the volumes. Defaults
                          to the user ID.
                        format: int64
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                      runAsGroup:
                        description: runAsGroup is the group ID. Defaults to the user
                          ID.
                        format: int64
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                      runAsUser:
                        description: runAsUser is the user ID. Defaults to 65532.
                        format: int64
                        maximum: 2147483647
                        minimum: 1
                        type: integer
                    type: object
                  serviceAccountName:
                    description: |-
                      serviceAccountName is the ServiceAccount that the pods run as. By default,
                      the controller creates one that has no permissions.
                    maxLength: 253
                    type: string
                  spread:
                    default: Node
                    description: |-
                      spread is how members are distributed. Node places them on different
                      nodes. Zone also spreads them across zones as evenly as possible, and
                      behaves like Node if the nodes have no zone. Defaults to Node.
                    enum:
                    - Node
                    - Zone
                    type: string
                  terminationGracePeriodSeconds:
                    default: 30
                    description: |-
                      terminationGracePeriodSeconds is how long etcd has to shut down, from 1 to
                      600 seconds. Defaults to 30.
                    format: int64
                    maximum: 600
                    minimum: 1
                    type: integer
                  tolerations:
                    description: tolerations are the tolerations of the member pods,
                      at most 16.
                    items:
                      description: |-
                        Toleration allows the pods to run on nodes with a matching taint. Its
                        fields have the same meaning as in a Pod.
                      properties:
                        effect:
                          description: effect is the taint effect to match. If unset,
                            all effects match.
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                          type: string
                        key:
                          description: |-
                            key is the taint key to match. An empty key with the operator Exists
                            matches all keys.
                          maxLength: 316
                          type: string
                        operator:
                          description: operator is Exists or Equal. Defaults to Equal.
                          enum:
                          - Exists
                          - Equal
                          type: string
                        tolerationSeconds:
                          description: |-
                            tolerationSeconds is how many seconds a NoExecute taint is tolerated. If
                            unset, it is tolerated forever.
                          format: int64
                          minimum: 0
                          type: integer
                        value:
                          description: value is the taint value to match if the operator
                            is Equal.
                          maxLength: 63
                          type: string
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  topologySpreadConstraints:
                    description: |-
                      topologySpreadConstraints spread the members over zones, racks or other
                      domains. One for the zone replaces that of spread. At most 4.
                    items:
                      description: |-
                        TopologySpreadConstraint spreads the members as in a Pod. The controller adds
                        the selector of the members.
                      properties:
                        maxSkew:
                          description: maxSkew is the largest difference in members
                            between two domains.
                          format: int32
                          minimum: 1
                          type: integer
                        minDomains:
                          description: minDomains is the least number of domains.
                            It requires DoNotSchedule.
                          format: int32
                          minimum: 1
                          type: integer
                        topologyKey:
                          description: topologyKey is the node label whose values
                            are the domains.
                          maxLength: 316
                          type: string
                        whenUnsatisfiable:
                          description: whenUnsatisfiable is DoNotSchedule or ScheduleAnyway.
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                      type: object
                    maxItems: 4
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              podDisruptionBudget:
                description: |-
                  podDisruptionBudget controls whether the Etcd has a PodDisruptionBudget.
                  UnlessSingleMember lets the node of an Etcd with one member drain, which
                  makes that Etcd unavailable meanwhile. With Disabled, evictions can break
                  the quorum. Defaults to Enabled.
                enum:
                - Enabled
                - UnlessSingleMember
                - Disabled
                type: string
              progressDeadlineSeconds:
                default: 600
                description: |-
                  progressDeadlineSeconds is how long the controller waits for progress,
                  from 30 to 86400 seconds. Defaults to 600. After the deadline, a
                  membership change keeps retrying and the Stalled condition reports the
                  cause. The deadline also ends other waits. Hibernation or a scale-in
                  proceeds without its snapshot, unless the EtcdBackup sets holdChanges or a
                  version change waits too. A deleted Etcd that shares an unreachable cluster
                  leaves its members in that cluster's member list. An EtcdOperation is
                  paused if its object store is still unreachable, its safety snapshot has
                  not started or its seed pod is still Pending. A member that is still
                  unhealthy is repaired; see autoRepair.
                format: int32
                maximum: 86400
                minimum: 30
                type: integer
              replicas:
                description: |-
                  replicas is the number of members, from 0 to 9. It has no default, so that
                  omitting it can never resize a cluster. Use an odd number: an even number
                  tolerates no more failures than the odd number below it. Setting it to 0
                  hibernates the cluster: all pods stop, and the PVCs and the membership are
                  kept. A hibernated cluster can resume only at its previous size.
                format: int32
                maximum: 9
                minimum: 0
                type: integer
              service:
                description: service configures the client Service.
                properties:
                  annotations:
                    additionalProperties:
                      description: AnnotationValue is the value of an annotation.
                      maxLength: 4096
                      type: string
                    description: annotations are added to the object.
                    maxProperties: 32
                    type: object
                  labels:
                    additionalProperties:
                      description: LabelValue is the value of a label.
                      maxLength: 63
                      type: string
                    description: labels are added to the object. The controller's
                      own labels take precedence.
                    maxProperties: 32
                    type: object
                  loadBalancerSourceRanges:
                    description: |-
                      loadBalancerSourceRanges lists the CIDRs that a load balancer admits. At
                      most 16.
                    items:
                      maxLength: 49
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  type:
                    description: type is ClusterIP, NodePort or LoadBalancer. Defaults
                      to ClusterIP.
                    enum:
                    - ClusterIP
                    - NodePort
                    - LoadBalancer
                    type: string
                type: object
              storage:
                default: {}
                description: storage configures the persistent volume of each member.
                properties:
                  adoptClusterID:
                    description: |-
                      adoptClusterID makes this Etcd adopt the PVCs and data of a deleted Etcd.
                      The members resume the etcd cluster with this ID instead of forming a new
                      one. Set it only if you are sure that the PVCs are the right ones. It must
                      be set at creation, with the same name, namespace and replicas as the
                      deleted Etcd. An Etcd that finds such PVCs reports their cluster ID in its
                      status.
                    maxLength: 16
                    minLength: 1
                    pattern: ^[1-9a-f][0-9a-f]*$
                    type: string
                  class:
                    description: |-
                      class is the StorageClass of the PVCs. Defaults to the cluster's default
                      StorageClass. A change applies only to volumes that are created later, and
                      to PVCs that are not bound yet, unless those are being restored.
                    maxLength: 253
                    minLength: 1
                    type: string
                  onResize:
                    description: |-
                      onResize controls what happens when size is lowered, or when it increases
                      and the StorageClass cannot expand volumes. Keep leaves the volumes as they
                      are. Replace gives the members new volumes one at a time, and requires at
                      least three members. Defaults to Keep.
                    enum:
                    - Keep
                    - Replace
                    type: string
                  pvcMetadata:
                    description: |-
                      pvcMetadata is added to new and existing PVCs. A key that is removed here
                      stays on the existing PVCs.
                    properties:
                      annotations:
                        additionalProperties:
                          description: AnnotationValue is the value of an annotation.
                          maxLength: 4096
                          type: string
                        description: annotations are added to the object.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          description: LabelValue is the value of a label.
                          maxLength: 63
                          type: string
                        description: labels are added to the object. The controller's
                          own labels take precedence.
                        maxProperties: 32
                        type: object
                    type: object
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 8Gi
                    description: |-
                      size is the capacity that each member's PVC requests. Defaults to 8Gi.
                      Increasing it expands the volumes. Lowering it needs onResize: Replace.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                type: object
            required:
            - replicas
            type: object
            x-kubernetes-validations:
            - fieldPath: .storage
              message: 'Setting both storage.adoptClusterID and bootstrapWithExistingCluster
                is refused: the members can either resume the cluster stored on their
                PVCs or join an existing cluster. Remove one of the two fields. (adopt-or-bootstrap)'
              reason: FieldValueForbidden
              rule: |-
                !(has(self.storage) && has(self.storage.adoptClusterID)
                  && has(self.etcd) && has(self.etcd.bootstrapWithExistingCluster))
            - fieldPath: .etcd.additionalAdvertisePeerURLs
              message: 'A member without an additional peer URL is refused: members
                outside this Kubernetes cluster could not reach it. Add one entry
                for each of spec.replicas, whose memberName is the name of the pod,
                such as orders-0 for the Etcd orders. (peer-urls-for-every-member)'
              reason: FieldValueInvalid
              rule: |-
                !self.?etcd.?additionalAdvertisePeerURLs.hasValue()
                || ['0', '1', '2', '3', '4', '5', '6', '7', '8'].all(i, int(i) >= self.replicas
                  || self.etcd.additionalAdvertisePeerURLs.exists_one(m, m.memberName.endsWith(i)))
            - fieldPath: .etcd
              message: 'Setting restoreFrom together with storage.adoptClusterID or
                bootstrapWithExistingCluster is refused: an Etcd can get its initial
                data from only one source. Set only one of these fields. (restore-from-alone)'
              reason: FieldValueForbidden
              rule: |-
                !self.?etcd.?restoreFrom.hasValue()
                || !has(self.etcd.bootstrapWithExistingCluster) && !self.?storage.?adoptClusterID.hasValue()
          status:
            default:
              observedGeneration: -1
            description: status is the observed state of the cluster. Read-only.
            properties:
              additionalPeerURLs:
                description: |-
                  additionalPeerURLs lists the URLs from spec.etcd.additionalAdvertisePeerURLs
                  that this Etcd's voters advertise.
                items:
                  description: |-
                    MemberPeerURLs are the peer URLs that a member has beside its name in the
                    Kubernetes cluster's DNS.
                  properties:
                    memberName:
                      description: memberName is the name of the member and of its
                        pod, such as orders-0.
                      maxLength: 63
                      minLength: 1
                      type: string
                    urls:
                      description: |-
                        urls lists 1 to 4 URLs that lead to this member's peer port and to no other
                        member, such as https://orders-0.example.com:2380.
                      items:
                        description: URL is an HTTP or HTTPS URL with a host and a
                          port, and no path.
                        maxLength: 300
                        minLength: 1
                        pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                        type: string
                      maxItems: 4
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - memberName
                  - urls
                  type: object
                maxItems: 9
                type: array
                x-kubernetes-list-type: atomic
              authenticationEnabled:
                description: |-
                  authenticationEnabled is true once the controller has found or made etcd's
                  authentication enabled. Without spec.etcd.auth or spec.etcd.tls, only a
                  restore finds that out. A new or restored cluster with spec.etcd.auth starts
                  that way.
                type: boolean
              autoCompaction:
                description: |-
                  autoCompaction is the compaction in effect if the spec sets none. It is
                  fixed when the Etcd is created. If it is also unset, etcd keeps all
                  history.
                properties:
                  mode:
                    description: |-
                      mode is Periodic, Revision or Never. With Never, the controller does not
                      compact the history even if the database is full.
                    enum:
                    - Periodic
                    - Revision
                    - Never
                    type: string
                  retention:
                    description: |-
                      retention is a duration for Periodic, such as 30m or 1h, or a number of
                      revisions for Revision, such as "10000". It must be unset for Never.
                    maxLength: 16
                    type: string
                required:
                - mode
                type: object
              bootstrapWithExistingClusterMembers:
                description: |-
                  bootstrapWithExistingClusterMembers lists the members of the existing
                  cluster that this Etcd joined and has not removed yet. Only these members
                  can be removed by deleting their entries from the spec.
                items:
                  description: BootstrapMember is a member of the existing cluster.
                  properties:
                    name:
                      description: name is the member's name in etcd.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    peerURLs:
                      description: |-
                        peerURLs lists the member's 1 to 5 peer URLs, such as
                        https://etcd-0.example.com:2380.
                      items:
                        description: URL is an HTTP or HTTPS URL with a host and a
                          port, and no path.
                        maxLength: 300
                        minLength: 1
                        pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                        type: string
                      maxItems: 5
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - name
                  - peerURLs
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              clusterID:
                description: |-
                  clusterID is the etcd cluster ID. Once it is recorded, members only join
                  this cluster and never form a new one. Only an EtcdOperation changes it.
                maxLength: 16
                minLength: 1
                pattern: ^[1-9a-f][0-9a-f]*$
                type: string
              clusterVersion:
                description: |-
                  clusterVersion is the cluster version reported by etcd, such as 3.6.0.
                  etcd raises it once every member runs that minor version. After that, no
                  member can start with an older minor version.
                maxLength: 16
                pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                type: string
              conditions:
                description: |-
                  conditions describe the state of the cluster. Quorate: enough voting
                  members are healthy to commit writes. Ready: the cluster matches its spec.
                  ScaleOperationInProgress: a membership change is in progress, with the
                  reason ScalingIn, ScalingOut or BootstrapMembersRemoval; otherwise False
                  with NoScaleOperation. BootstrappedWithExistingCluster: every member has
                  joined the existing cluster as a voting member. ClusterShared, Paused,
                  VolumeSpaceLow, DrainsBlocked, VersionsSaved, MemberDisrupted, VotersAtRisk,
                  DataOutdated, Open, CARotationBlocked, PriorityOmitted, RequestsOmitted,
                  Reconciling and Stalled are absent instead of False.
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
                maxItems: 20
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              connection:
                description: connection says how a client connects.
                properties:
                  endpoint:
                    description: endpoint is the URL of the client Service.
                    maxLength: 300
                    minLength: 1
                    pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                    type: string
                  secretName:
                    description: |-
                      secretName is the Secret with ca.crt, tls.crt and tls.key for clients. It is
                      set if the controller issues the certificates.
                    maxLength: 253
                    type: string
                required:
                - endpoint
                type: object
              disks:
                description: |-
                  disks describes the data on each member's volume, at most 9 entries. It is
                  present only while the cluster has no quorum.
                items:
                  description: MemberDisk describes the data on a member's volume.
                  properties:
                    index:
                      description: index is the Raft index of the last log entry.
                      format: int64
                      minimum: 0
                      type: integer
                    name:
                      description: name is the member's name.
                      maxLength: 63
                      type: string
                    state:
                      description: |-
                        state is Log (a readable Raft log), Empty (no log), Damaged (an unreadable
                        log) or Unknown (not reported).
                      enum:
                      - Log
                      - Empty
                      - Damaged
                      - Unknown
                      type: string
                    term:
                      description: term is the Raft term of the last log entry.
                      format: int64
                      minimum: 0
                      type: integer
                  required:
                  - name
                  - state
                  type: object
                maxItems: 9
                type: array
                x-kubernetes-list-type: atomic
              downgrade:
                description: |-
                  downgrade is the target cluster version of a downgrade in progress. It is
                  cleared once all members run that version.
                maxLength: 16
                pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                type: string
              foreignMembers:
                description: |-
                  foreignMembers lists the members that do not belong to this Etcd, at most
                  20. Without a quorum, it also has those that only the members' volumes list.
                items:
                  description: ForeignMember is a member of a shared cluster that
                    does not belong to this Etcd.
                  properties:
                    id:
                      description: id is the member ID.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    name:
                      description: |-
                        name is the member's name, which a member of this Etcd may have too. It is
                        empty for a member that has not started.
                      maxLength: 253
                      type: string
                    reachability:
                      description: |-
                        reachability is Reachable, Unreachable (from every agent that has tried) or
                        Unknown (no agent has tried).
                      enum:
                      - Reachable
                      - Unreachable
                      - Unknown
                      type: string
                    role:
                      description: role is voter or learner.
                      enum:
                      - voter
                      - learner
                      type: string
                  required:
                  - id
                  - reachability
                  - role
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              hibernatedReplicas:
                description: |-
                  hibernatedReplicas is the last size above 0. A hibernated cluster can
                  resume only at this size, because its membership is unchanged.
                format: int32
                maximum: 9
                minimum: 1
                type: integer
              lastErrors:
                description: |-
                  lastErrors lists the errors found by the last reconcile, at most 10. Root
                  causes (ERR_VOLUMES_LOST and ERR_KEPT_VOLUMES) come first, then the other
                  errors in the order in which the reconcile found them. An error stays
                  listed until it is resolved.
                items:
                  description: LastError is an error that blocks progress.
                  properties:
                    code:
                      description: |-
                        code identifies the type of error, such as
                        ERR_QUORUM_UNSAFE_MEMBER_REMOVAL.
                      maxLength: 63
                      pattern: ^ERR_[A-Z0-9]+(_[A-Z0-9]+)*$
                      type: string
                    description:
                      description: description explains what is wrong and how to resolve
                        it.
                      maxLength: 4096
                      type: string
                    observedAt:
                      description: |-
                        observedAt is when the error was last observed. It is refreshed
                        periodically, not on every reconcile.
                      format: date-time
                      type: string
                  required:
                  - code
                  - description
                  - observedAt
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              lastOperation:
                description: lastOperation describes the last reconcile and its result.
                properties:
                  activity:
                    description: |-
                      activity is the work that goes on despite an error. It is set only in the
                      state Error.
                    maxLength: 4096
                    type: string
                  description:
                    description: description reports what the controller did or is
                      waiting for.
                    maxLength: 4096
                    type: string
                  lastUpdateTime:
                    description: lastUpdateTime is when this entry was last updated.
                    format: date-time
                    type: string
                  runID:
                    description: runID identifies this reconcile in the controller's
                      log.
                    maxLength: 63
                    type: string
                  state:
                    description: state is Processing, Succeeded, Error or Requeue.
                    enum:
                    - Processing
                    - Succeeded
                    - Error
                    - Requeue
                    type: string
                  type:
                    description: type is Create, Reconcile or Delete.
                    enum:
                    - Create
                    - Reconcile
                    - Delete
                    type: string
                required:
                - lastUpdateTime
                - state
                - type
                type: object
              lineage:
                description: lineage records past restores and quorum recoveries,
                  if any.
                properties:
                  completedOperations:
                    description: |-
                      completedOperations lists hashes of the names of the last 32
                      operations that replaced the cluster. An operation with a listed hash does
                      not run again.
                    items:
                      maxLength: 16
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  oldData:
                    description: |-
                      oldData lists the data of replaced clusters that is still on the members'
                      volumes, at most 32 entries.
                    items:
                      description: |-
                        OldData is the data that a restore or a quorum recovery has set aside on the
                        members' volumes.
                      properties:
                        deleteCommand:
                          description: deleteCommand is the command that deletes the
                            data from all volumes.
                          maxLength: 1024
                          type: string
                        deleting:
                          description: |-
                            deleting is true once the agents are asked to delete the data. The entry
                            disappears when all of them have done so.
                          type: boolean
                        expires:
                          description: |-
                            expires is 24 hours after the restore, or the time of the next restore or
                            recovery if that is earlier. The data is then deleted, once the Etcd has a
                            quorum, and the backup is ready and lists the merged safety snapshot.
                          format: date-time
                          type: string
                        name:
                          description: |-
                            name consists of the ID of the data's cluster, or "unknown", and the ID of
                            the cluster that replaced it.
                          maxLength: 63
                          type: string
                        safetySnapshot:
                          description: |-
                            safetySnapshot also has all of this data. If it is unset, the volumes may
                            have the only copy, and the data does not expire.
                          properties:
                            backup:
                              description: backup is the name of the EtcdBackup.
                              maxLength: 253
                              type: string
                            name:
                              description: name is the name of the snapshot.
                              maxLength: 63
                              pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                              type: string
                          required:
                          - backup
                          - name
                          type: object
                        size:
                          anyOf:
                          - type: integer
                          - type: string
                          description: |-
                            size is the most space that the data takes on one volume, including its
                            WAL. It is unset until an agent has reported the data.
                          maxLength: 32
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                      required:
                      - name
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  replaced:
                    description: |-
                      replaced lists this Etcd's previous cluster IDs, at most the last 16. A
                      member that finds data of such a cluster on its volume moves the data
                      aside and rejoins.
                    items:
                      description: |-
                        HexID is an etcd member or cluster ID: lower-case hexadecimal without 0x and
                        without leading zeros, as etcdctl prints it.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  revision:
                    description: revision is the etcd revision at which the current
                      cluster started.
                    format: int64
                    minimum: 0
                    type: integer
                required:
                - revision
                type: object
              members:
                description: |-
                  members lists all members in etcd's member list, at most 20. During a
                  migration it includes the members of the existing cluster.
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
                maxItems: 20
                type: array
                x-kubernetes-list-map-keys:
                - id
                x-kubernetes-list-type: map
              membersCheckedAt:
                description: |-
                  membersCheckedAt is when the manager last confirmed the members' health.
                  It is set only while a healthy voter has a pod that is not ready, and
                  tells admission to believe the status instead of that pod.
                format: date-time
                type: string
              observedGeneration:
                description: |-
                  observedGeneration is the metadata.generation that this status reflects.
                  A value below 1 means that the controller has not seen the object yet.
                format: int64
                minimum: -1
                type: integer
              options:
                description: options reports how far spec.etcd.options have been rolled
                  out.
                properties:
                  message:
                    description: message describes that crash.
                    maxLength: 1024
                    type: string
                  rejected:
                    description: |-
                      rejected is a hash of the spec's options if a member has crashed with them.
                      The members then run with the verified options.
                    maxLength: 16
                    type: string
                  verified:
                    additionalProperties:
                      description: OptionValue is the value of an etcd option, written
                        as a string or as an integer.
                      maxLength: 1024
                      x-kubernetes-int-or-string: true
                    description: verified are the last options with which a member
                      has become ready.
                    maxProperties: 32
                    type: object
                type: object
              origin:
                description: |-
                  origin shows which data of earlier Etcds with this name the Etcd lacks. A
                  quorum recovery keeps it, and a restore replaces it.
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
                          description: revision is the etcd revision of that state.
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
              overrides:
                description: |-
                  overrides lists the annotations that skip a check, on this Etcd, on its
                  objects, on the Nodes of its pods, and on the keys of its backups, at most 64.
                  The controller never removes them.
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
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              peerTLS:
                description: |-
                  peerTLS is Enabled if the members use TLS between each other, and Disabled
                  if they do not. It is Preparing and then Switching while TLS is added. From
                  Switching on, a spec without tls, clientTLS and peerTLS means an empty tls.
                enum:
                - Disabled
                - Preparing
                - Switching
                - Enabled
                type: string
              problems:
                description: |-
                  problems has the identity, the severity and the parts of the messages in
                  conditions, lastErrors and lastOperation, at most 16. A message without an
                  entry is complete in itself.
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
              recovery:
                description: recovery is the restore or quorum recovery in progress,
                  if any.
                properties:
                  abandoned:
                    description: |-
                      abandoned lists the unreachable members whose pods and PVCs the operation
                      deletes, at most 9.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  clusterVersion:
                    description: |-
                      clusterVersion is the etcd cluster version of the snapshot that an
                      EtcdOperation restores.
                    maxLength: 16
                    pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                    type: string
                  founder:
                    description: founder is the initial member, on whose volume the
                      new cluster is created.
                    properties:
                      index:
                        description: index is the Raft index of the last log entry.
                        format: int64
                        minimum: 0
                        type: integer
                      name:
                        description: name is the member's name.
                        maxLength: 63
                        type: string
                      state:
                        description: |-
                          state is Log (a readable Raft log), Empty (no log), Damaged (an unreadable
                          log) or Unknown (not reported).
                        enum:
                        - Log
                        - Empty
                        - Damaged
                        - Unknown
                        type: string
                      term:
                        description: term is the Raft term of the last log entry.
                        format: int64
                        minimum: 0
                        type: integer
                    required:
                    - name
                    - state
                    type: object
                  operation:
                    description: operation names the EtcdOperation. It is empty for
                      restoreFrom.
                    maxLength: 253
                    type: string
                  origin:
                    description: origin becomes the Etcd's status.origin once a restore
                      has replaced the data.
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
                              description: revision is the etcd revision of that state.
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
                  safetySnapshot:
                    description: |-
                      safetySnapshot is set if a safety snapshot has all the data that the
                      restore replaces.
                    properties:
                      backup:
                        description: backup is the name of the EtcdBackup.
                        maxLength: 253
                        type: string
                      name:
                        description: name is the name of the snapshot.
                        maxLength: 63
                        pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                        type: string
                    required:
                    - backup
                    - name
                    type: object
                  since:
                    description: since is when the step started.
                    format: date-time
                    type: string
                  snapshot:
                    description: snapshot is the snapshot that has the state of the
                      restore's target.
                    maxLength: 63
                    pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                    type: string
                  staged:
                    description: |-
                      staged is set if the new cluster's data is on the members' volumes
                      already, so that all members start together.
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
                        description: members lists the members of the new cluster,
                          at most 9.
                        items:
                          maxLength: 63
                          type: string
                        maxItems: 9
                        type: array
                        x-kubernetes-list-type: atomic
                      revision:
                        description: revision is the etcd revision at which the new
                          cluster will start.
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
                    description: step is Stopping, Seeding or Rejoining.
                    enum:
                    - Stopping
                    - Seeding
                    - Rejoining
                    type: string
                  token:
                    description: |-
                      token is the initial cluster token of the new cluster. For an
                      EtcdOperation, it is the operation's UID.
                    maxLength: 63
                    type: string
                required:
                - founder
                - since
                - step
                - token
                type: object
              recoveryCommand:
                description: |-
                  recoveryCommand is the command that loses the least data if the members that
                  the quorum lacks cannot return. It is present only while the cluster has no
                  quorum, and the Quorate condition says when to run it.
                maxLength: 1024
                type: string
              removedMembers:
                description: removedMembers is the ledger of removed members, at most
                  64.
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
              repair:
                description: repair reports members with wrong data, and the recent
                  automatic repairs.
                properties:
                  absentNodes:
                    description: |-
                      absentNodes lists the members whose volumes are tied to a Node that does
                      not exist, at most 9.
                    items:
                      description: AbsentNode is a member whose volume is tied to
                        a Node that does not exist.
                      properties:
                        id:
                          description: |-
                            id is the member's ID. A member that never joined has a hash of its PVC's
                            UID instead.
                          maxLength: 16
                          minLength: 1
                          pattern: ^[1-9a-f][0-9a-f]*$
                          type: string
                        since:
                          description: since is when the controller first found the
                            Node absent.
                          format: date-time
                          type: string
                      required:
                      - id
                      - since
                      type: object
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  corruptMembers:
                    description: |-
                      corruptMembers lists the members whose data differs from that of a
                      majority, at most 9. They count as unhealthy, leave the client Service,
                      and are never the source of a backup.
                    items:
                      description: |-
                        HexID is an etcd member or cluster ID: lower-case hexadecimal without 0x and
                        without leading zeros, as etcdctl prints it.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  dataDisputed:
                    description: |-
                      dataDisputed is true if the members' data differs and no majority of
                      independent members agrees. The controller then adds, restarts and replaces no member
                      until the annotation quorate.dev/trust-member chooses the data to keep.
                    type: boolean
                  dataGroups:
                    description: |-
                      dataGroups lists which members have the same data while dataDisputed is
                      true, at most 9 groups.
                    items:
                      description: DataGroup is a set of members that have the same
                        data.
                      properties:
                        members:
                          description: members lists the members' IDs, at most 9.
                          items:
                            description: |-
                              HexID is an etcd member or cluster ID: lower-case hexadecimal without 0x and
                              without leading zeros, as etcdctl prints it.
                            maxLength: 16
                            minLength: 1
                            pattern: ^[1-9a-f][0-9a-f]*$
                            type: string
                          maxItems: 9
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - members
                      type: object
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  disputeStart:
                    description: disputeStart is when dataDisputed became true.
                    format: date-time
                    type: string
                  disputedSince:
                    description: |-
                      disputedSince is when dataDisputed became true, or when a member last changed
                      sides. A choice of data applies only to the dispute of this time.
                    format: date-time
                    type: string
                  firstOverwrittenDispute:
                    description: |-
                      firstOverwrittenDispute is the disputeStart of the first dispute whose lost
                      version has not been acknowledged. It is cleared with overwrittenDispute.
                    format: date-time
                    type: string
                  history:
                    description: |-
                      history lists the recent repairs, oldest first, at most 64. The controller
                      uses it to limit how often it repairs the same member.
                    items:
                      description: MemberRepair is an automatic repair. It is recorded
                        before it starts.
                      properties:
                        action:
                          description: action is Restart or Replace.
                          enum:
                          - Restart
                          - Replace
                          type: string
                        at:
                          description: at is when the repair was decided.
                          format: date-time
                          type: string
                        id:
                          description: |-
                            id is the member's ID before the repair. A member that never joined has a
                            hash of its PVC's UID instead.
                          maxLength: 16
                          minLength: 1
                          pattern: ^[1-9a-f][0-9a-f]*$
                          type: string
                        member:
                          description: member is the member's name.
                          maxLength: 63
                          type: string
                        uid:
                          description: |-
                            uid is the UID of the object that the repair deletes: the pod for Restart,
                            and the PVC for Replace.
                          maxLength: 63
                          type: string
                      required:
                      - action
                      - at
                      - id
                      - member
                      - uid
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  independentMembers:
                    description: |-
                      independentMembers lists the members that have run without interruption
                      since a comparison of hashes confirmed their data, at most 9. Any other
                      member may have received its database from a leader since then, and has no
                      vote of its own in a comparison.
                    items:
                      description: IndependentMember is a member whose database is
                        not a recent copy of another member's.
                      properties:
                        id:
                          description: id is the member's ID.
                          maxLength: 16
                          minLength: 1
                          pattern: ^[1-9a-f][0-9a-f]*$
                          type: string
                        process:
                          description: |-
                            process identifies the etcd process whose data was confirmed, by its pod's
                            UID and its restart count.
                          maxLength: 63
                          type: string
                      required:
                      - id
                      - process
                      type: object
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  keptVolumes:
                    description: |-
                      keptVolumes lists the PersistentVolumes of the members that were replaced
                      because their data differed, at most 32.
                    items:
                      description: KeptVolume is a PersistentVolume with the data
                        of a member that was replaced.
                      properties:
                        claimUID:
                          description: |-
                            claimUID is the UID of the member's PVC. The controller leaves the volume
                            alone once it is bound to another PVC.
                          maxLength: 63
                          type: string
                        member:
                          description: member is the member's name.
                          maxLength: 63
                          type: string
                        until:
                          description: until is when the volume gets its original
                            reclaim policy back.
                          format: date-time
                          type: string
                        volume:
                          description: volume is the name of the PersistentVolume.
                          maxLength: 253
                          type: string
                      required:
                      - claimUID
                      - member
                      - until
                      - volume
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  lastMismatch:
                    description: |-
                      lastMismatch is when a member was last found to have wrong data, or when
                      dataDisputed last changed. Snapshots up to that time may have wrong data,
                      so a continuous backup takes a new one.
                    format: date-time
                    type: string
                  overwrittenDispute:
                    description: |-
                      overwrittenDispute is the disputedSince of the last dispute in which one
                      version of the data was overwritten or lost. It stays until the annotation
                      quorate.dev/acknowledge-overwrite acknowledges it, or a snapshot is restored.
                    format: date-time
                    type: string
                type: object
              replicas:
                description: replicas is the replica count of the StatefulSet.
                format: int32
                minimum: 0
                type: integer
              retainedVolumes:
                description: |-
                  retainedVolumes lists the PersistentVolumes that the controller protects
                  from deletion, because their PVCs were deleted while their data is still
                  needed. At most 9.
                items:
                  description: RetainedVolume is a PersistentVolume whose reclaim
                    policy the controller has set to Retain.
                  properties:
                    member:
                      description: member is the name of the member whose data is
                        on the volume.
                      maxLength: 63
                      type: string
                    reclaimPolicy:
                      description: |-
                        reclaimPolicy is the volume's original reclaim policy. It is restored once
                        the volume has a new PVC, or once its data is no longer needed.
                      maxLength: 16
                      type: string
                    volume:
                      description: volume is the name of the PersistentVolume.
                      maxLength: 253
                      type: string
                  required:
                  - member
                  - reclaimPolicy
                  - volume
                  type: object
                maxItems: 9
                type: array
                x-kubernetes-list-type: atomic
              scaleOperation:
                description: |-
                  scaleOperation is the membership change in progress, if any. It is
                  recorded before the change starts.
                properties:
                  from:
                    description: |-
                      from is the number of members before the change, or 0 while the Etcd is
                      being created or is joining an existing cluster. To cancel a stalled
                      scale-out, set spec.replicas back to exactly this number. If from is 0,
                      lower spec.replicas to any number above 0.
                    format: int32
                    maximum: 9
                    minimum: 0
                    type: integer
                  generation:
                    description: generation is the metadata.generation that requested
                      the change.
                    format: int64
                    minimum: 0
                    type: integer
                  startedAt:
                    description: startedAt is when the change was recorded.
                    format: date-time
                    type: string
                  to:
                    description: to is the requested number of members.
                    format: int32
                    maximum: 9
                    minimum: 0
                    type: integer
                  type:
                    description: type is ScalingIn, ScalingOut or BootstrapMembersRemoval.
                    enum:
                    - ScalingIn
                    - ScalingOut
                    - BootstrapMembersRemoval
                    type: string
                required:
                - from
                - generation
                - startedAt
                - to
                - type
                type: object
              selector:
                description: selector is the label selector of the member pods, as
                  a string.
                maxLength: 1024
                type: string
              snapshotRequest:
                description: |-
                  snapshotRequest asks this Etcd's EtcdBackups for a snapshot before a
                  change.
                properties:
                  before:
                    description: before names the pending change. The value "sleep"
                      means hibernation.
                    maxLength: 1024
                    type: string
                  done:
                    description: done is true once the change no longer waits for
                      the snapshot.
                    type: boolean
                  inParts:
                    description: |-
                      inParts asks for a safety snapshot in two parts: a snapshot while writes
                      continue, and the changes since that snapshot.
                    type: boolean
                  lastRevision:
                    description: |-
                      lastRevision is the etcd revision at which the writes were stopped. Setting
                      it asks for the second part.
                    format: int64
                    minimum: 0
                    type: integer
                  since:
                    description: |-
                      since is when the snapshot was requested. Any snapshot taken in a later
                      second satisfies the request.
                    format: date-time
                    type: string
                  undoOf:
                    description: undoOf names the EtcdOperation, if the change is
                      a restore.
                    maxLength: 253
                    type: string
                required:
                - before
                - since
                type: object
              sourceEndpoints:
                description: |-
                  sourceEndpoints are the existing cluster's client URLs, as last set in the
                  spec. The controller keeps using them until that cluster's members are
                  removed.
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
              space:
                description: space reports the size of the database, its quota and
                  the volume capacity.
                properties:
                  free:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      free is the least space that a restore can use on any member's volume. It
                      is measured every five minutes while all members are ready.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  inUse:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      inUse is the part of the database file that defragmentation would not
                      free.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  quota:
                    anyOf:
                    - type: integer
                    - type: string
                    description: quota is the database size at which etcd rejects
                      writes.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  requested:
                    anyOf:
                    - type: integer
                    - type: string
                    description: requested is the last spec.storage.size that the
                      controller has seen.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  shrinking:
                    description: |-
                      shrinking has the UIDs of the PVCs that have yet to be replaced, because
                      spec.storage.size was lowered. At most 9.
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  singlePod:
                    description: |-
                      singlePod is true if a member's PVC has the access mode ReadWriteOncePod,
                      so that a restore cannot use the volume while the member runs.
                    type: boolean
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      size is the size of the largest database file of any member. The quota
                      applies to this size.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  volume:
                    anyOf:
                    - type: integer
                    - type: string
                    description: volume is the capacity of the smallest member volume.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                type: object
              trusted:
                description: |-
                  trusted lists the CAs that all running members have loaded, each by its
                  common name and the start of its SHA-256 fingerprint.
                maxLength: 4096
                type: string
              trustedManagedCAs:
                description: |-
                  trustedManagedCAs lists which of Quorate's CAs for this Etcd all running
                  members have loaded: client for the one in the Secret NAME-quorate-client-ca,
                  and peer for the one in NAME-quorate-peer-ca.
                items:
                  enum:
                  - client
                  - peer
                  type: string
                maxItems: 2
                type: array
                x-kubernetes-list-type: atomic
              userSecrets:
                description: |-
                  userSecrets lists the users whose Secrets the controller has written, and has
                  to empty when they leave spec.etcd.auth.users.
                items:
                  description: UserName has at most 40 lowercase letters, digits and
                    hyphens.
                  maxLength: 40
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              version:
                description: |-
                  version is the etcd version that runs if the spec sets none. It is the
                  version that this Etcd was created with, or the last version from the spec
                  that all members ran. Upgrading the operator does not change it.
                maxLength: 16
                pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.storage
          message: 'Setting storage.adoptClusterID on an existing Etcd is refused:
            the field can be set only at creation. Delete this Etcd, which keeps its
            PVCs, and recreate it with this ID. (adopt-set-at-creation)'
          reason: FieldValueForbidden
          rule: |-
            !self.spec.?storage.?adoptClusterID.hasValue()
            || has(oldSelf.spec.storage) && has(oldSelf.spec.storage.adoptClusterID)
              && self.spec.storage.adoptClusterID == oldSelf.spec.storage.adoptClusterID
        - fieldPath: .spec.etcd
          message: 'Removing spec.etcd.auth is refused: authentication is enabled,
            and Quorate would lose its access. To turn authentication off, set auth.disabled
            to true and wait for condition Ready first. (auth-disabled-first)'
          reason: FieldValueForbidden
          rule: '!oldSelf.spec.?etcd.?auth.hasValue() || self.spec.?etcd.?auth.hasValue()
            || !oldSelf.?status.?authenticationEnabled.orValue(false)'
        - fieldPath: .spec.etcd
          message: Adding or changing bootstrap members, or replacing all client endpoints,
            is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster
            is True, then try again. (bootstrap-frozen-until-joined)
          messageExpression: |-
            // Name the first member that is new or changed.
            self.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
              !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
            ? 'Adding or changing bootstrap member %s is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster is True, then try again. (bootstrap-frozen-until-joined)'.format([
              self.spec.etcd.bootstrapWithExistingCluster.members.filter(m,
                !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))[0].name])
            // Otherwise the endpoints were replaced.
            : 'Replacing all client endpoints is refused while this Etcd is still joining: %s could belong to a different cluster. Keep one of the current endpoints, such as %s, or wait until condition BootstrappedWithExistingCluster is True. (bootstrap-frozen-until-joined)'.format([
              self.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0],
              oldSelf.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0]])
          reason: FieldValueForbidden
          rule: |-
            // Refuse if both specs name an existing cluster,
            !(oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
              && has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
              // and the Etcd is still joining,
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'BootstrappedWithExistingCluster' && c.status != 'True')
              // and a member is new or changed,
              && (self.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
                  !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
                // or no client endpoint is kept.
                || !oldSelf.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(o,
                  self.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(e, e == o))))
        - fieldPath: .spec.etcd
          message: Adding back a bootstrap member is refused while BootstrapMembersRemoval
            is in progress. Wait until condition ScaleOperationInProgress is False.
            A removed member can rejoin only as a new member. (bootstrap-readd-blocked)
          messageExpression: |-
            'Adding back bootstrap member %s is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False. A removed member can rejoin only as a new member. (bootstrap-readd-blocked)'.format([
              oldSelf.status.bootstrapWithExistingClusterMembers.filter(j,
                self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
                && !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
                  && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name)))[0].name])
          reason: FieldValueForbidden
          rule: |-
            // Refuse if the new spec names an existing cluster,
            !(self.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
              // and bootstrap members are being removed,
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason == 'BootstrapMembersRemoval')
              // and a member that the status still records is in the new list,
              && has(oldSelf.status.bootstrapWithExistingClusterMembers)
              && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j,
                self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
                // but not in the old list.
                && !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
                  && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name))))
        - fieldPath: .spec.etcd
          message: Removing bootstrap members is refused while the cluster is scaling.
            Wait until condition ScaleOperationInProgress is False, then remove them
            again. (bootstrap-removal-blocked)
          messageExpression: |-
            'Removing bootstrap member %s is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again%s. (bootstrap-removal-blocked)'.format([
              // The first missing name, and the operation.
              oldSelf.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
                !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name,
              oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
              // A scale-out from 0 is the join.
              has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
              ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
          reason: FieldValueForbidden
          rule: |-
            // Refuse if both specs name an existing cluster,
            !(oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
              && has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
              // and the Etcd is scaling,
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
              // and a name is missing from the new list.
              && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o,
                !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name)))
        - fieldPath: .spec.etcd
          message: 'Setting bootstrapWithExistingCluster on an existing Etcd is refused:
            it already has its own members and data. Create a new Etcd with this field
            instead. (bootstrap-set-at-creation)'
          reason: FieldValueForbidden
          rule: |-
            !(self.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
              && !oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
              && !self.spec.etcd.bootstrapWithExistingCluster.members.all(m,
                has(oldSelf.status) && has(oldSelf.status.bootstrapWithExistingClusterMembers)
                && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j, j.name == m.name)))
        - fieldPath: .spec.etcd
          message: Unsetting bootstrapWithExistingCluster is refused while the cluster
            is scaling. Wait until condition ScaleOperationInProgress is False, then
            unset it again. (bootstrap-unset-blocked)
          messageExpression: |-
            'Unsetting bootstrapWithExistingCluster is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again%s. (bootstrap-unset-blocked)'.format([
              oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
              has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
              ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
          reason: FieldValueForbidden
          rule: |-
            !(oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
              && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster))
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut']))
        - fieldPath: .spec.etcd
          message: 'Replacing clientTLS with tls is refused: the running members do
            not trust Quorate''s CA, and Quorate could not restart them safely. Turn
            client TLS off first, and wait for condition Ready. (client-tls-issuer-kept)'
          reason: FieldValueForbidden
          rule: |-
            !oldSelf.spec.?etcd.?clientTLS.hasValue() || self.spec.?etcd.?clientTLS.hasValue() || !oldSelf.?status.?clusterID.hasValue()
            // Client TLS is turned off. A spec that names no TLS has it if the members use TLS between each other.
            || (self.spec.?etcd.?tls.hasValue() ? !self.spec.etcd.tls.?clients.orValue(true)
              : self.spec.?etcd.?peerTLS.hasValue() || !(has(oldSelf.status.peerTLS) && oldSelf.status.peerTLS in ['Switching', 'Enabled']))
            || has(oldSelf.status.trustedManagedCAs) && 'client' in oldSelf.status.trustedManagedCAs
        - fieldPath: .spec.replicas
          message: 'Changing replicas and removing bootstrap members in one update
            is refused: these operations must run one at a time. Apply one change,
            wait until condition ScaleOperationInProgress is False, then apply the
            other. (one-change-at-a-time)'
          messageExpression: |-
            'Changing replicas from %d to %d and removing %s in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'.format([
              oldSelf.spec.replicas, self.spec.replicas,
              has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
              ? 'bootstrap member %s'.format([oldSelf.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
                !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name])
              : 'all bootstrap members'])
          reason: FieldValueForbidden
          rule: |-
            !(self.spec.replicas != oldSelf.spec.replicas
              && oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
              && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
                && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.all(o,
                  self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))))
        - fieldPath: .spec.etcd
          message: 'Changing peerPort is refused: it is part of the peer URL under
            which each member is registered. Instead, create a new Etcd with the new
            port that joins this cluster through bootstrapWithExistingCluster. (peer-address-immutable)'
          reason: FieldValueForbidden
          rule: self.spec.?etcd.?peerPort.orValue(2380) == oldSelf.spec.?etcd.?peerPort.orValue(2380)
            || !oldSelf.?status.?clusterID.hasValue()
        - fieldPath: .spec.etcd
          message: 'Removing peerTLS is refused: Quorate would issue the peer certificate,
            but the running members do not trust its CA. Keep peerTLS. (peer-tls-issuer-immutable)'
          reason: FieldValueForbidden
          rule: |-
            !oldSelf.spec.?etcd.?peerTLS.hasValue() || self.spec.?etcd.?peerTLS.hasValue() || !oldSelf.?status.?clusterID.hasValue()
            // No member relies on the certificate yet, or peer-tls-kept decides.
            || has(oldSelf.status.peerTLS) && oldSelf.status.peerTLS in ['Disabled', 'Preparing']
            || (self.spec.?etcd.?tls.hasValue() ? !self.spec.etcd.tls.?peers.orValue(true) : self.spec.?etcd.?clientTLS.hasValue())
            || has(oldSelf.status.trustedManagedCAs) && 'peer' in oldSelf.status.trustedManagedCAs
        - fieldPath: .spec.etcd
          message: 'Turning off TLS between members is refused: the members could
            not reach each other. Set peerTLS, or set tls without peers: false. To
            use clientTLS beside Quorate''s peer certificate, set tls.clients to false.
            (peer-tls-kept)'
          reason: FieldValueForbidden
          rule: |-
            // The new spec asks for it, or names no TLS. The old one did the same.
            self.spec.?etcd.?peerTLS.hasValue()
            || (self.spec.?etcd.?tls.hasValue() ? self.spec.etcd.tls.?peers.orValue(true) : !self.spec.?etcd.?clientTLS.hasValue())
            || !oldSelf.spec.?etcd.?peerTLS.hasValue()
              && (oldSelf.spec.?etcd.?tls.hasValue() ? !oldSelf.spec.etcd.tls.?peers.orValue(true) : oldSelf.spec.?etcd.?clientTLS.hasValue())
            || !oldSelf.?status.?clusterID.hasValue()
            // The members do not use it. Earlier releases did not record that, and gave a spec that names no TLS none.
            || (has(oldSelf.status.peerTLS) ? oldSelf.status.peerTLS in ['Disabled', 'Preparing']
              : !oldSelf.spec.?etcd.?peerTLS.hasValue() && !oldSelf.spec.?etcd.?tls.hasValue())
        - fieldPath: .spec.etcd
          message: 'Adding restoreFrom while the cluster is forming is refused: its
            members may already be starting without data. To restore now, delete this
            Etcd and create it with restoreFrom. For a later rebuild, add the field
            once status.clusterID is set. (restore-from-at-creation)'
          reason: FieldValueForbidden
          rule: |-
            !self.spec.?etcd.?restoreFrom.hasValue()
            || oldSelf.spec.?etcd.?restoreFrom.hasValue()
            || oldSelf.?status.?clusterID.hasValue()
            || has(oldSelf.status) && has(oldSelf.status.lastErrors) && oldSelf.status.lastErrors.exists(e, e.code == 'ERR_EARLIER_DATA')
        - fieldPath: .spec.replicas
          message: Scaling in is refused while members are joining or bootstrap members
            are being removed. Wait until condition ScaleOperationInProgress is False,
            then scale in again. (scale-in-blocked)
          messageExpression: |-
            'Scaling in from %d to %d replicas is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again%s. (scale-in-blocked)'.format([
              oldSelf.spec.replicas, self.spec.replicas,
              oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
              !has(oldSelf.status.scaleOperation) || oldSelf.status.scaleOperation.type != 'ScalingOut' ? ''
              : oldSelf.status.scaleOperation.from == 0 ? '. If the creation or join is Stalled, you can scale in to any size above 0'
              : '. If the scale-out is Stalled, you can cancel it by scaling back to exactly %d'.format([oldSelf.status.scaleOperation.from])])
          reason: FieldValueForbidden
          rule: |-
            // Refuse fewer replicas, other than 0,
            !(self.spec.replicas > 0 && self.spec.replicas < oldSelf.spec.replicas
              // while members join or bootstrap members are being removed,
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason in ['ScalingOut', 'BootstrapMembersRemoval'])
              // unless that cancels a stalled scale-out.
              && !(has(oldSelf.status.scaleOperation)
                && oldSelf.status.scaleOperation.type == 'ScalingOut'
                && (oldSelf.status.scaleOperation.from == 0 || oldSelf.status.scaleOperation.from == self.spec.replicas)
                && oldSelf.status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True')))
        - fieldPath: .spec.replicas
          message: Scaling out is refused while members are being removed. Wait until
            condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)
          messageExpression: |-
            'Scaling out from %d to %d replicas is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'.format([
              oldSelf.spec.replicas, self.spec.replicas,
              oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason])
          reason: FieldValueForbidden
          rule: |-
            !(oldSelf.spec.replicas > 0 && self.spec.replicas > oldSelf.spec.replicas
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason in ['ScalingIn', 'BootstrapMembersRemoval']))
        - fieldPath: .spec.replicas
          message: 'Scaling to 0 is refused while the cluster also has members of
            others: stopping the members of this Etcd could cause the shared cluster
            to lose quorum. Finish or cancel the migration, wait until condition ClusterShared
            is gone, then scale to 0. (shared-not-to-zero)'
          messageExpression: |-
            // Without bootstrap members, the others have joined this Etcd.
            !(has(oldSelf.status.bootstrapWithExistingClusterMembers) && oldSelf.status.bootstrapWithExistingClusterMembers.size() > 0)
            ? 'Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)'
            : 'Scaling from %d to 0 is refused while the cluster still has bootstrap members (%d, including %s): stopping the members of this Etcd could cause the shared cluster to lose quorum. %s, then scale to 0%s. (shared-not-to-zero)'.format([
              oldSelf.spec.replicas,
              oldSelf.status.bootstrapWithExistingClusterMembers.size(), oldSelf.status.bootstrapWithExistingClusterMembers[0].name,
              // The next step depends on whether the field is still set, and whether the Etcd is scaling.
              !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster))
              ? 'bootstrapWithExistingCluster is already unset: wait until the bootstrap members are removed and condition ScaleOperationInProgress is False'
              : has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                  && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
              ? 'Wait until condition ScaleOperationInProgress is False, unset bootstrapWithExistingCluster, wait again'
              : 'Unset bootstrapWithExistingCluster, wait until condition ScaleOperationInProgress is False',
              // A scale-out from 0 is the join.
              has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
              ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
          reason: FieldValueForbidden
          rule: |-
            !(self.spec.replicas == 0 && oldSelf.spec.replicas > 0 && has(oldSelf.status)
              && (has(oldSelf.status.bootstrapWithExistingClusterMembers) && oldSelf.status.bootstrapWithExistingClusterMembers.size() > 0
                || has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.type == 'ClusterShared' && c.status == 'True')))
        - fieldPath: .spec.etcd
          message: 'Removing bootstrap members is refused while this Etcd is hibernated:
            it has no running member to keep the data. Set spec.replicas above 0,
            wait until condition Ready is True, then remove them again. (sources-stay-while-asleep)'
          reason: FieldValueForbidden
          rule: |-
            // Refuse if the Etcd is hibernated,
            !(oldSelf.spec.replicas == 0
              // and a member that the status records is in the old list,
              && has(oldSelf.status) && has(oldSelf.status.bootstrapWithExistingClusterMembers)
              && has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
              && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j,
                oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
                // but not in the new list.
                && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
                  && self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name))))
        - fieldPath: .spec.storage.size
          message: 'Reducing storage.size is refused: PVCs cannot shrink. To give
            the members smaller volumes one at a time, set storage.onResize to Replace,
            which needs at least three members. (storage-not-smaller)'
          reason: FieldValueForbidden
          rule: |-
            self.spec.?storage.?onResize.hasValue() && self.spec.storage.onResize == 'Replace' && self.spec.replicas >= 3
            || [?self.spec.?storage.?size].all(size, [?oldSelf.?status.?space.?volume].all(volume, [?oldSelf.spec.?storage.?size].all(before,
              !quantity(string(size)).isLessThan(quantity(string(volume))) || !quantity(string(size)).isLessThan(quantity(string(before))))))
        - fieldPath: .spec.etcd
          message: 'Upgrading to this minor version of etcd is refused: every member
            must run 3.5.26 or a later 3.5 before 3.6, and 3.6.11 or a later 3.6 before
            3.7. Upgrade to that patch version first. (version-below-floor)'
          messageExpression: |-
            // Take the version from the field or from the tag.
            [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))
              .map(asked, 'Upgrading to etcd %s is refused: a member runs %s, and upgrading from that version is not safe. Upgrade to %s first, and continue once condition Ready is True. (version-below-floor)'.format(
                // Name the first member that is too old.
                asked.startsWith('3.6')
                ? [asked, oldSelf.status.members.filter(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$'))[0].version, '3.5.26 or a later 3.5']
                : [asked, oldSelf.status.members.filter(m, has(m.version) && m.version.matches('^3[.]6[.]([0-9]|10)$'))[0].version, '3.6.11 or a later 3.6']))[0]
          reason: FieldValueForbidden
          rule: |-
            // Allow it if the version, or else the image, stays the same,
            [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
              asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
              // or no member is known,
              || !oldSelf.?status.?members.hasValue()
              // or no member is too old for the requested minor version.
              || !oldSelf.status.members.exists(m, has(m.version)
                && (asked.matches('^v?3[.]6[.]|:v?3[.]6') && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')
                  || asked.matches('^v?3[.]7[.]|:v?3[.]7') && m.version.matches('^3[.]6[.]([0-9]|10)$'))))
        - fieldPath: .spec.etcd
          message: 'Downgrading etcd by more than one minor version is refused: etcd
            supports only one at a time. First downgrade to the minor version just
            below status.clusterVersion. (version-goes-back)'
          messageExpression: |-
            'Downgrading to etcd %s is refused: the cluster version is %s, and etcd can be downgraded by only one minor version at a time. Downgrade to 3.%d first. (version-goes-back)'.format([
              [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
              oldSelf.status.clusterVersion.find('^3[.][0-9]+'), int(oldSelf.status.clusterVersion.split('.')[1]) - 1])
          reason: FieldValueForbidden
          rule: |-
            [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
              asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
              || !oldSelf.?status.?clusterVersion.hasValue()
              || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
                int(release.split('.')[1]) >= int(oldSelf.status.clusterVersion.split('.')[1]) - 1))
        - fieldPath: .spec.etcd
          message: 'This version is refused: spec.etcd.image takes precedence and
            contains a different etcd version. Set spec.etcd.version to the version
            in the image, or remove it. (version-matches-image)'
          messageExpression: |-
            'Version %s is refused: spec.etcd.image takes precedence and contains etcd %s. Set spec.etcd.version to %s, or remove it. To run a different version, change the image. (version-matches-image)'.format([
              self.spec.etcd.version,
              // The version in the image, as a member or the tag reports it.
              self.spec.etcd.image in [?oldSelf.spec.?etcd.?image] ? oldSelf.status.members.filter(m, has(m.version))[0].version
              : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*'),
              // The same again.
              self.spec.etcd.image in [?oldSelf.spec.?etcd.?image] ? oldSelf.status.members.filter(m, has(m.version))[0].version
              : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*')])
          reason: FieldValueInvalid
          rule: |-
            // Only a spec with both fields is judged.
            !self.spec.?etcd.?image.hasValue() || !has(self.spec.etcd.version)
            // If the image stays, the version must stay too, or be that of a member, if any reports one.
            || (self.spec.etcd.image in [?oldSelf.spec.?etcd.?image]
              ? self.spec.etcd.version in [?oldSelf.spec.?etcd.?version]
                || !has(oldSelf.status) || !has(oldSelf.status.members)
                || !oldSelf.status.members.exists(m, has(m.version))
                || oldSelf.status.members.exists(m, self.spec.etcd.version.find('3.*') in [?m.?version])
              // A new image must have this version in its tag, or none.
              : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*') in ['', self.spec.etcd.version.find('3.*')])
        - fieldPath: .spec.etcd
          message: 'Skipping a minor version of etcd is refused: etcd can be upgraded
            by only one minor version at a time. First upgrade to the minor version
            just above status.clusterVersion. (version-skips-a-minor)'
          messageExpression: |-
            'Upgrading from etcd %s to %s is refused: etcd can be upgraded by only one minor version at a time. Upgrade to %s first, and continue once condition Ready is True and status.clusterVersion is up to date. (version-skips-a-minor)'.format([
              // The current minor version, and the requested version.
              oldSelf.status.clusterVersion.find('^3[.][0-9]+'),
              [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
              // The next step, which version-below-floor must allow too.
              has(oldSelf.status.members) && oldSelf.status.members.exists(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')) ? '3.5.26 or a later 3.5'
              : oldSelf.status.clusterVersion.startsWith('3.5.') ? '3.6.11 or a later 3.6'
              : '3.%d.0 or later'.format([int(oldSelf.status.clusterVersion.split('.')[1]) + 1])])
          reason: FieldValueForbidden
          rule: |-
            [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
              asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
              || !oldSelf.?status.?clusterVersion.hasValue()
              || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
                int(release.split('.')[1]) <= int(oldSelf.status.clusterVersion.split('.')[1]) + 1))
        - fieldPath: .spec.replicas
          message: 'Resuming with a different number of replicas is refused: the members
            and PVCs from before hibernation must start first. Set spec.replicas to
            status.hibernatedReplicas, then scale. (wake-at-recorded-size)'
          messageExpression: |-
            'Resuming with %d replicas is refused: the cluster was hibernated with %d members. Set spec.replicas to %d, wait until condition Ready is True, then scale. (wake-at-recorded-size)'.format([
              self.spec.replicas, oldSelf.status.hibernatedReplicas, oldSelf.status.hibernatedReplicas])
          reason: FieldValueForbidden
          rule: |-
            !(oldSelf.spec.replicas == 0 && self.spec.replicas > 0
              && has(oldSelf.status) && has(oldSelf.status.hibernatedReplicas)
              && oldSelf.status.hibernatedReplicas != self.spec.replicas)
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
