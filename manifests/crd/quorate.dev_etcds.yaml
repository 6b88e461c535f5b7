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
    - description: Members asked for
      jsonPath: .spec.replicas
      name: Desired
      type: integer
    - description: Members that the StatefulSet runs
      jsonPath: .status.replicas
      name: Current
      type: integer
    - description: Whether enough voters are healthy to commit writes
      jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - description: The membership change on its way
      jsonPath: .status.conditions[?(@.type=="ScaleOperationInProgress")].reason
      name: Operation
      type: string
    - description: How the last reconcile ended
      jsonPath: .status.lastOperation.state
      name: State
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
    - description: etcd's own cluster ID
      jsonPath: .status.clusterID
      name: Cluster ID
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Why it is ready or not
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - description: The largest database file
      jsonPath: .status.space.size
      name: Size
      type: string
    - description: The size at which etcd takes no more writes
      jsonPath: .status.space.quota
      name: Quota
      type: string
    - description: What defragmenting would not free
      jsonPath: .status.space.inUse
      name: In Use
      priority: 1
      type: string
    - description: The release of etcd
      jsonPath: .status.version
      name: Version
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Etcd is an etcd cluster that runs as a StatefulSet. Its size is changed by
          spec.replicas alone, with `kubectl scale` or an edit; the controller adds and
          removes the members one by one, and only while the cluster keeps its quorum.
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
              deletionProtection:
                description: |-
                  deletionProtection refuses requests to delete this Etcd while it is true. It
                  does not prevent or delay the deletion of the Etcd's namespace, which deletes
                  the Etcd and its PVCs.
                type: boolean
              etcd:
                description: etcd is how etcd itself is set up. Everything in it has
                  a default.
                properties:
                  autoCompaction:
                    description: |-
                      autoCompaction says how much history is kept. When it is left out,
                      status.autoCompaction holds: one hour for a new cluster.
                    properties:
                      mode:
                        description: |-
                          mode is Periodic, Revision or Never. With Never the controller does not
                          compact either when the database is full.
                        enum:
                        - Periodic
                        - Revision
                        - Never
                        type: string
                      retention:
                        description: |-
                          retention is a time with its unit for Periodic, such as 30m or 1h, and a
                          number of revisions for Revision, such as "10000". Never has none.
                        maxLength: 16
                        type: string
                    required:
                    - mode
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .retention
                      message: 'This retention is refused: etcd would read it as something
                        else. Give Periodic a time such as 30m or 1h, Revision a number,
                        and Never none. (compaction-retention)'
                      reason: FieldValueInvalid
                      rule: |-
                        !has(self.retention) ? self.mode == 'Never'
                        : self.mode == 'Periodic' && self.retention.matches('^[1-9][0-9]{0,5}[smh]$')
                          || self.mode == 'Revision' && self.retention.matches('^[1-9][0-9]*$')
                  bootstrapWithExistingCluster:
                    description: |-
                      bootstrapWithExistingCluster makes this Etcd join a cluster that exists
                      instead of forming its own. It is set at creation. Taking members off its
                      list later, or unsetting it, removes those source members from the shared
                      cluster: that is how a migration ends.
                    properties:
                      clientEndpoints:
                        description: |-
                          clientEndpoints are the source's client URLs, 1 to 10, e.g.
                          https://etcd-0.example.com:2379.
                        items:
                          description: URL is an http or https address with host and
                            port and no path.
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
                          members lists the source's members, 1 to 10. Their order means nothing.
                          The list is frozen until every member of this Etcd has joined.
                        items:
                          description: BootstrapMember is one member of the source
                            cluster.
                          properties:
                            name:
                              description: name is the member's etcd name.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            peerURLs:
                              description: |-
                                peerURLs are the member's peer URLs, 1 to 5, e.g.
                                https://etcd-0.example.com:2380.
                              items:
                                description: URL is an http or https address with
                                  host and port and no path.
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
                      message: 'Listing a bootstrap member twice is refused: a removal
                        could not tell which is meant. Give each member one entry
                        with all its peer URLs. (bootstrap-names-unique)'
                      reason: FieldValueInvalid
                      rule: self.members.all(m, self.members.exists_one(n, n.name
                        == m.name))
                  clientPort:
                    default: 2379
                    description: clientPort is the port for clients; 2379 when it
                      is left out.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  clientTLS:
                    description: clientTLS secures the client port. Plain HTTP when
                      it is left out.
                    properties:
                      caSecretRef:
                        description: |-
                          caSecretRef names a Secret whose ca.crt is trusted in place of the one beside
                          the certificate. It can hold two authorities while one replaces the other.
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
                      clientSecretRef:
                        description: |-
                          clientSecretRef names a Secret with tls.crt, tls.key and ca.crt that the
                          controller shows to the members.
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
                      serverSecretRef:
                        description: |-
                          serverSecretRef names a Secret with tls.crt and tls.key that members serve
                          with, and with ca.crt that clients' certificates are checked against.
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
                    - clientSecretRef
                    - serverSecretRef
                    type: object
                  image:
                    description: |-
                      image is the full reference of a container image with etcd in it. It wins
                      over version, which then only says what is in the image and must be right.
                    maxLength: 512
                    pattern: ^[-A-Za-z0-9._:/@\[\]]*$
                    type: string
                  peerPort:
                    default: 2380
                    description: |-
                      peerPort is the port between members; 2380 when it is left out. It stays
                      once the cluster has formed.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  peerTLS:
                    description: |-
                      peerTLS secures the traffic between members. Plain HTTP when it is left out.
                      It stays on or off once the cluster has formed; its Secret may change.
                    properties:
                      caSecretRef:
                        description: |-
                          caSecretRef names a Secret whose ca.crt is trusted in place of the one beside
                          the certificate. It can hold two authorities while one replaces the other.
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
                      secretRef:
                        description: |-
                          secretRef names a Secret with tls.crt, tls.key and ca.crt that members use
                          as server and as client towards each other.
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
                    - secretRef
                    type: object
                  quota:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      quota is the database size at which etcd raises its NOSPACE alarm and
                      refuses writes, such as 4Gi. It must be between 64Mi and 16Gi, and should be
                      at most 40% of storage.size. The default is a quarter of the smallest volume,
                      at most 8Gi. The default of an existing cluster never falls.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  quotaBackendBytes:
                    description: quotaBackendBytes is quota as a number of bytes.
                      Set only one of the two.
                    format: int64
                    maximum: 17179869184
                    minimum: 67108864
                    type: integer
                  restoreFrom:
                    description: |-
                      restoreFrom makes this Etcd begin with the keys of a snapshot, under a new
                      cluster ID. It is set at creation, and can be corrected until the cluster
                      has formed. After that it has no effect.
                    properties:
                      identityRef:
                        description: identityRef names a Secret whose key identity
                          holds the backup's identity.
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
                        description: objectStore is where the snapshot is kept.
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
                            description: endpoint is the store's URL; AWS's own of
                              the region when it is left out.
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
                            description: region is the store's region; us-east-1 when
                              it is left out.
                            maxLength: 63
                            pattern: ^[-A-Za-z0-9._]*$
                            type: string
                        required:
                        - bucket
                        type: object
                      snapshot:
                        description: snapshot is the snapshot's name, as quorate backup
                          list shows it.
                        maxLength: 63
                        pattern: ^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$
                        type: string
                    required:
                    - identityRef
                    - objectStore
                    - snapshot
                    type: object
                  version:
                    description: |-
                      version is the etcd release, from 3.5 to 3.7, such as 3.6.16 or
                      v3.6.16. It moves one minor at a time. When neither version nor image is
                      given, status.version runs: at first the one that the controller has for new
                      clusters.
                    maxLength: 16
                    pattern: ^v?3\.[5-7]\.[0-9]+$
                    type: string
                type: object
                x-kubernetes-validations:
                - fieldPath: .quota
                  message: 'This quota is refused: it must be between 64Mi and 16Gi,
                    and quotaBackendBytes must not be set beside it. Set only quota,
                    such as 4Gi. (quota-in-range)'
                  reason: FieldValueInvalid
                  rule: |-
                    !has(self.quota) || !has(self.quotaBackendBytes)
                      && !quantity(string(self.quota)).isLessThan(quantity('64Mi'))
                      && !quantity(string(self.quota)).isGreaterThan(quantity('16Gi'))
              pod:
                description: pod is what the members' pods have beyond etcd.
                properties:
                  agentResources:
                    description: |-
                      agentResources are the requests and limits of the small containers beside etcd.
                      What is left out of them is 10m and 32Mi requested, 500m and 256Mi at most.
                    properties:
                      limits:
                        description: limits are what the container may use at most.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is in cores, e.g. 500m or 2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is in bytes, e.g. 512Mi.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                        type: object
                      requests:
                        description: requests are what is set aside for the container.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is in cores, e.g. 500m or 2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is in bytes, e.g. 512Mi.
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
                    description: annotations are added to the pods.
                    maxProperties: 32
                    type: object
                  antiAffinity:
                    description: |-
                      antiAffinity says whether members may share a node. With Required, the
                      default, each member needs a node of its own. With Preferred, members share a
                      node if no other one fits, and the loss of that node can cost the quorum. Use
                      Preferred only for development, such as on a cluster with a single node.
                    enum:
                    - Required
                    - Preferred
                    type: string
                  imagePullSecrets:
                    description: imagePullSecrets are the Secrets that images are
                      pulled with, at most 8.
                    items:
                      description: LocalRef names an object in the same namespace.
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
                    description: labels are added to the pods; the controller's own
                      labels win.
                    maxProperties: 32
                    type: object
                  nodeSelector:
                    additionalProperties:
                      description: LabelValue is the value of a label.
                      maxLength: 63
                      type: string
                    description: nodeSelector is the set of labels that a node must
                      have.
                    maxProperties: 32
                    type: object
                  priorityClassName:
                    description: priorityClassName is the pods' priority class.
                    maxLength: 253
                    type: string
                  resources:
                    description: |-
                      resources are the etcd container's requests and limits. It has none when they
                      are left out: a limit that is too low ends etcd when it is busiest. A namespace
                      with a quota on limits needs them, here or by a LimitRange.
                    properties:
                      limits:
                        description: limits are what the container may use at most.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is in cores, e.g. 500m or 2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is in bytes, e.g. 512Mi.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                        type: object
                      requests:
                        description: requests are what is set aside for the container.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is in cores, e.g. 500m or 2.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                          memory:
                            anyOf:
                            - type: integer
                            - type: string
                            description: memory is in bytes, e.g. 512Mi.
                            maxLength: 32
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                        type: object
                    type: object
                  serviceAccountName:
                    description: |-
                      serviceAccountName is what the pods run as; one made by the controller,
                      without any rights, when it is left out.
                    maxLength: 253
                    type: string
                  spread:
                    default: Node
                    description: |-
                      spread says how members are kept apart: Node (at most one member a node)
                      or Zone (that, and as evenly over zones as nodes allow; where nodes have no
                      zone it is the same as Node); Node when it is left out.
                    enum:
                    - Node
                    - Zone
                    type: string
                  terminationGracePeriodSeconds:
                    default: 30
                    description: |-
                      terminationGracePeriodSeconds is how long etcd may take to stop, in
                      seconds; 1 to 600, 30 when it is left out.
                    format: int64
                    maximum: 600
                    minimum: 1
                    type: integer
                  tolerations:
                    description: tolerations are the taints that the pods put up with,
                      at most 16.
                    items:
                      description: |-
                        Toleration is a taint that the pods put up with; its fields mean what they do
                        in a pod.
                      properties:
                        effect:
                          description: effect is the taint's effect; every effect
                            when it is left out.
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                          type: string
                        key:
                          description: key is the taint's key; all keys when it is
                            empty, with operator Exists.
                          maxLength: 316
                          type: string
                        operator:
                          description: operator is Exists or Equal; Equal when it
                            is left out.
                          enum:
                          - Exists
                          - Equal
                          type: string
                        tolerationSeconds:
                          description: |-
                            tolerationSeconds is how long a NoExecute taint is put up with, in seconds;
                            for ever when it is left out.
                          format: int64
                          minimum: 0
                          type: integer
                        value:
                          description: value is the taint's value for Equal.
                          maxLength: 63
                          type: string
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              progressDeadlineSeconds:
                default: 600
                description: |-
                  progressDeadlineSeconds is how long a membership change may go without
                  progress before the condition Stalled says what holds it up, in seconds;
                  30 to 86400, 600 when it is left out. Nothing is given up at the deadline.
                format: int32
                maximum: 86400
                minimum: 30
                type: integer
              replicas:
                description: |-
                  replicas is the number of members that this Etcd runs, 0 to 9. It has no
                  default: leaving it out must never resize a cluster. Odd sizes are meant:
                  an even one tolerates no more failures than the next smaller odd one. 0
                  hibernates the cluster: nothing runs, volumes and membership are kept, and
                  it wakes only at the size it had.
                format: int32
                maximum: 9
                minimum: 0
                type: integer
              storage:
                default: {}
                description: storage is the volume of each member.
                properties:
                  adoptClusterID:
                    description: |-
                      adoptClusterID makes an Etcd take over the volumes of one that was deleted, with
                      all that is on them: its members belong to the etcd cluster of this ID and form no
                      new one. By setting it a person vouches for the volumes. It is set at creation,
                      with the name, the namespace and the replicas that the Etcd had; status of an Etcd
                      that finds such volumes names the ID.
                    maxLength: 16
                    minLength: 1
                    pattern: ^[1-9a-f][0-9a-f]*$
                    type: string
                  class:
                    description: |-
                      class is the StorageClass; the cluster's default one when it is left out.
                      A change is for volumes that are made later.
                    maxLength: 253
                    minLength: 1
                    type: string
                  onResize:
                    description: |-
                      onResize says what happens to volumes whose class cannot grow them: Keep,
                      also when it is left out, or Replace, which gives one member after the other
                      a new volume. Replace needs three members.
                    enum:
                    - Keep
                    - Replace
                    type: string
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 8Gi
                    description: |-
                      size is the capacity that each member's volume asks for, e.g. 8Gi; 8Gi
                      when it is left out. A larger one grows the volumes; they never shrink.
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
                is refused: the members belong to the cluster of their volumes, or
                they join another one. Leave one of the two out. (adopt-or-bootstrap)'
              reason: FieldValueForbidden
              rule: |-
                !(has(self.storage) && has(self.storage.adoptClusterID)
                  && has(self.etcd) && has(self.etcd.bootstrapWithExistingCluster))
            - fieldPath: .etcd
              message: 'Setting restoreFrom beside storage.adoptClusterID or bootstrapWithExistingCluster
                is refused: an Etcd gets its keys from one place. Leave one of them
                out. (restore-from-alone)'
              reason: FieldValueForbidden
              rule: |-
                !self.?etcd.?restoreFrom.hasValue()
                || !has(self.etcd.bootstrapWithExistingCluster) && !self.?storage.?adoptClusterID.hasValue()
          status:
            description: status is what is so; the controller writes it, nobody else.
            properties:
              autoCompaction:
                description: |-
                  autoCompaction is what holds where spec has none: the default of the time at
                  which this Etcd was made. If it is absent too, etcd keeps all history.
                properties:
                  mode:
                    description: |-
                      mode is Periodic, Revision or Never. With Never the controller does not
                      compact either when the database is full.
                    enum:
                    - Periodic
                    - Revision
                    - Never
                    type: string
                  retention:
                    description: |-
                      retention is a time with its unit for Periodic, such as 30m or 1h, and a
                      number of revisions for Revision, such as "10000". Never has none.
                    maxLength: 16
                    type: string
                required:
                - mode
                type: object
              bootstrapWithExistingClusterMembers:
                description: |-
                  bootstrapWithExistingClusterMembers are the source members that were
                  joined and are not removed yet. Only these can ever be removed by taking
                  them off the spec's list.
                items:
                  description: BootstrapMember is one member of the source cluster.
                  properties:
                    name:
                      description: name is the member's etcd name.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    peerURLs:
                      description: |-
                        peerURLs are the member's peer URLs, 1 to 5, e.g.
                        https://etcd-0.example.com:2380.
                      items:
                        description: URL is an http or https address with host and
                          port and no path.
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
                  clusterID is etcd's own cluster ID. Once recorded, members join and never
                  form a cluster again. Only an EtcdOperation changes it.
                maxLength: 16
                minLength: 1
                pattern: ^[1-9a-f][0-9a-f]*$
                type: string
              clusterVersion:
                description: |-
                  clusterVersion is etcd's own cluster version, such as 3.6.0. etcd raises it once
                  every member runs that minor; from then on no member starts with an older one.
                maxLength: 16
                pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                type: string
              conditions:
                description: |-
                  conditions say how the cluster is. Quorate: enough voters are healthy to
                  commit writes. Ready: it is as its spec asks. ScaleOperationInProgress: a
                  membership change is on its way, by its reason ScalingIn, ScalingOut or
                  BootstrapMembersRemoval; False with NoScaleOperation.
                  BootstrappedWithExistingCluster: every member has joined the source as a
                  voter. Reconciling and Stalled: present only while they are True.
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
              disks:
                description: |-
                  disks say what each member has on its volume; present only while there is no
                  quorum. At most 9.
                items:
                  description: MemberDisk is what one member has on its volume.
                  properties:
                    index:
                      description: index is the raft index of the log's last entry.
                      format: int64
                      minimum: 0
                      type: integer
                    name:
                      description: name is the member's name.
                      maxLength: 63
                      type: string
                    state:
                      description: state is Log, Empty, Damaged or Unknown.
                      enum:
                      - Log
                      - Empty
                      - Damaged
                      - Unknown
                      type: string
                    term:
                      description: term is the raft term of the log's last entry.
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
                  downgrade is the cluster version that the controller has asked etcd to go
                  back to; absent once all members run it.
                maxLength: 16
                pattern: ^[0-9]+\.[0-9]+\.[0-9]+$
                type: string
              hibernatedReplicas:
                description: |-
                  hibernatedReplicas is the last size above 0. A hibernated cluster wakes at
                  this size only, since its membership is still that large.
                format: int32
                maximum: 9
                minimum: 1
                type: integer
              lastErrors:
                description: |-
                  lastErrors are the failures that stand in the way, newest first, at most
                  10. Each stays until it is resolved.
                items:
                  description: LastError is a failure that stands in the way.
                  properties:
                    code:
                      description: |-
                        code tells the failure apart from others, e.g.
                        ERR_QUORUM_UNSAFE_MEMBER_REMOVAL.
                      maxLength: 63
                      pattern: ^ERR_[A-Z0-9]+(_[A-Z0-9]+)*$
                      type: string
                    description:
                      description: description says what was seen, with names, and
                        what to do.
                      maxLength: 4096
                      type: string
                    observedAt:
                      description: observedAt is when the failure was last seen.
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
                description: lastOperation is the last reconcile and how it ended.
                properties:
                  description:
                    description: description says in a sentence what was done or what
                      is waited for.
                    maxLength: 4096
                    type: string
                  lastUpdateTime:
                    description: lastUpdateTime is when this entry was written.
                    format: date-time
                    type: string
                  runID:
                    description: runID finds this reconcile in the controller's log.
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
                description: lineage is present once the Etcd was restored or recovered.
                properties:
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
                  replaced:
                    description: |-
                      replaced are the clusters that this Etcd had before, the last 16 at most. A
                      member that finds one on its volume puts it aside and joins anew.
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
                    description: revision is the one that the present cluster began
                      with.
                    format: int64
                    minimum: 0
                    type: integer
                required:
                - revision
                type: object
              members:
                description: |-
                  members are all members of the etcd cluster, those of a source included,
                  as the live member list had them. At most 20.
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
                maxItems: 20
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
              recovery:
                description: recovery is the restore or recovery on its way; absent
                  when there is none.
                properties:
                  abandoned:
                    description: abandoned are the silent members that the operation
                      gives up, at most 9.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 9
                    type: array
                    x-kubernetes-list-type: atomic
                  founder:
                    description: founder is the member on whose volume the new cluster
                      begins.
                    properties:
                      index:
                        description: index is the raft index of the log's last entry.
                        format: int64
                        minimum: 0
                        type: integer
                      name:
                        description: name is the member's name.
                        maxLength: 63
                        type: string
                      state:
                        description: state is Log, Empty, Damaged or Unknown.
                        enum:
                        - Log
                        - Empty
                        - Damaged
                        - Unknown
                        type: string
                      term:
                        description: term is the raft term of the log's last entry.
                        format: int64
                        minimum: 0
                        type: integer
                    required:
                    - name
                    - state
                    type: object
                  operation:
                    description: operation names the EtcdOperation; empty for restoreFrom.
                    maxLength: 253
                    type: string
                  since:
                    description: since is when the step began.
                    format: date-time
                    type: string
                  step:
                    description: step is Stopping, Seeding or Rejoining.
                    enum:
                    - Stopping
                    - Seeding
                    - Rejoining
                    type: string
                  token:
                    description: 'token is the new cluster''s initial token: the UID
                      of the operation, if any.'
                    maxLength: 63
                    type: string
                required:
                - founder
                - since
                - step
                - token
                type: object
              removedMembers:
                description: removedMembers is the ledger of members that were removed,
                  at most 64.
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
              replicas:
                description: replicas is the number of members that the StatefulSet
                  runs.
                format: int32
                minimum: 0
                type: integer
              retainedVolumes:
                description: |-
                  retainedVolumes are the PersistentVolumes that the controller keeps from being
                  deleted, because their PVCs were deleted while their data is needed. At most 9.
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
                        reclaimPolicy is the policy that the volume had before. The volume gets it back
                        once it has a new PVC, or once its data is no longer needed.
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
                  scaleOperation is the membership change on its way, recorded before it
                  starts; absent when there is none.
                properties:
                  from:
                    description: |-
                      from is the number of members before; 0 for a creation and for a join. A
                      stalled scale-out may be given up by setting spec.replicas back to exactly
                      this number, from 0 to any smaller one above 0.
                    format: int32
                    maximum: 9
                    minimum: 0
                    type: integer
                  generation:
                    description: generation is the metadata.generation that asked
                      for it.
                    format: int64
                    minimum: 0
                    type: integer
                  startedAt:
                    description: startedAt is when the change was recorded.
                    format: date-time
                    type: string
                  to:
                    description: to is the number of members asked for.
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
                description: selector is the label selector of the members' pods,
                  in text form.
                maxLength: 1024
                type: string
              snapshotRequest:
                description: snapshotRequest asks the Etcd's backups for a snapshot
                  before a change.
                properties:
                  before:
                    description: before names the change, such as sleep.
                    maxLength: 1024
                    type: string
                  done:
                    description: done is true once the change does not wait any more.
                    type: boolean
                  since:
                    description: since is when it was asked for. A snapshot of a later
                      second answers it.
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
                  sourceEndpoints are the source's client URLs, as spec had them last. The
                  cluster is asked there too until the source's members are removed.
                items:
                  description: URL is an http or https address with host and port
                    and no path.
                  maxLength: 300
                  minLength: 1
                  pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                  type: string
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              space:
                description: space says how full the database is.
                properties:
                  inUse:
                    anyOf:
                    - type: integer
                    - type: string
                    description: inUse is the part of that file which defragmenting
                      would not free.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  quota:
                    anyOf:
                    - type: integer
                    - type: string
                    description: quota is the size at which etcd takes no more writes.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    description: size is that of the largest member's database file,
                      which the quota counts.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  volume:
                    anyOf:
                    - type: integer
                    - type: string
                    description: volume is the capacity of the smallest member's volume.
                    maxLength: 32
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                type: object
              trusted:
                description: |-
                  trusted names the certificate authorities that all running members have read,
                  each by its common name and the beginning of its SHA-256.
                maxLength: 4096
                type: string
              version:
                description: |-
                  version is the release of etcd that runs where spec names none: the one that
                  this Etcd was made with, or the last that spec asked for and all its members ran.
                  A new manager with another default does not change it.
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
            its cluster is known already. Delete this Etcd, which keeps its volumes,
            and create it anew with this ID. (adopt-set-at-creation)'
          reason: FieldValueForbidden
          rule: |-
            !(has(self.spec.storage) && has(self.spec.storage.adoptClusterID))
            || has(oldSelf.spec.storage) && has(oldSelf.spec.storage.adoptClusterID)
              && self.spec.storage.adoptClusterID == oldSelf.spec.storage.adoptClusterID
        - fieldPath: .spec.etcd
          message: Changing the bootstrap list, or all of its client endpoints, is
            refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster
            is True, then change it again. (bootstrap-frozen-until-joined)
          messageExpression: |-
            self.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
              !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
            ? 'Adding or changing bootstrap member %s is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster is True, then change it again. (bootstrap-frozen-until-joined)'.format([
              self.spec.etcd.bootstrapWithExistingCluster.members.filter(m,
                !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))[0].name])
            : 'Replacing every client endpoint is refused while this Etcd is still joining: %s could be another cluster. Keep one of the old ones (%s is the first), or wait until condition BootstrappedWithExistingCluster is True. (bootstrap-frozen-until-joined)'.format([
              self.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0],
              oldSelf.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0]])
          reason: FieldValueForbidden
          rule: |-
            !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
              && has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'BootstrappedWithExistingCluster' && c.status != 'True')
              && (self.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
                  !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
                || !oldSelf.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(o,
                  self.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(e, e == o))))
        - fieldPath: .spec.etcd
          message: Putting back a bootstrap member is refused while BootstrapMembersRemoval
            is in progress. Wait until condition ScaleOperationInProgress is False;
            a removed member joins again only as a new one. (bootstrap-readd-blocked)
          messageExpression: |-
            'Putting back bootstrap member %s is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False; a removed member joins again only as a new one. (bootstrap-readd-blocked)'.format([
              oldSelf.status.bootstrapWithExistingClusterMembers.filter(j,
                self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
                && !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
                  && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name)))[0].name])
          reason: FieldValueForbidden
          rule: |-
            !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason == 'BootstrapMembersRemoval')
              && has(oldSelf.status.bootstrapWithExistingClusterMembers)
              && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j,
                self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
                && !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
                  && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name))))
        - fieldPath: .spec.etcd
          message: Removing bootstrap members is refused while the cluster is scaling.
            Wait until condition ScaleOperationInProgress is False, then remove them
            again. (bootstrap-removal-blocked)
          messageExpression: |-
            'Removing bootstrap member %s is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again%s. (bootstrap-removal-blocked)'.format([
              oldSelf.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
                !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name,
              oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
              has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
              ? '; a join that is Stalled ends with fewer replicas above 0, or with the deletion of this Etcd' : ''])
          reason: FieldValueForbidden
          rule: |-
            !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
              && has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
              && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o,
                !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name)))
        - fieldPath: .spec.etcd
          message: 'Setting bootstrapWithExistingCluster on an existing Etcd is refused:
            it has members and data of its own. Create a new Etcd with this list instead.
            (bootstrap-set-at-creation)'
          reason: FieldValueForbidden
          rule: |-
            !(!(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster))
              && has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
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
              ? '; a join that is Stalled ends with fewer replicas above 0, or with the deletion of this Etcd' : ''])
          reason: FieldValueForbidden
          rule: |-
            !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
              && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster))
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut']))
        - fieldPath: .spec.replicas
          message: 'Changing replicas and removing bootstrap members in one update
            is refused: they are two operations with no order between them. Send one,
            wait until condition ScaleOperationInProgress is False, then send the
            other. (one-change-at-a-time)'
          messageExpression: |-
            'Changing replicas from %d to %d and removing %s in one update is refused: they are two operations with no order between them. Send one, wait until condition ScaleOperationInProgress is False, then send the other. (one-change-at-a-time)'.format([
              oldSelf.spec.replicas, self.spec.replicas,
              has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
              ? 'bootstrap member %s'.format([oldSelf.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
                !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name])
              : 'all bootstrap members'])
          reason: FieldValueForbidden
          rule: |-
            !(self.spec.replicas != oldSelf.spec.replicas
              && has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
              && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
                && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.all(o,
                  self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))))
        - fieldPath: .spec.etcd
          message: 'Changing peerPort, or switching peerTLS on or off, is refused:
            the cluster lists its members by peer URLs that have both in them. Create
            a new Etcd with the new address that joins this cluster by bootstrapWithExistingCluster
            instead. (peer-address-immutable)'
          reason: FieldValueForbidden
          rule: |-
            !(has(oldSelf.status) && has(oldSelf.status.clusterID)
              && ((has(oldSelf.spec.etcd) ? oldSelf.spec.etcd.peerPort : 2380)
                  != (has(self.spec.etcd) ? self.spec.etcd.peerPort : 2380)
                || (has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.peerTLS))
                  != (has(self.spec.etcd) && has(self.spec.etcd.peerTLS))))
        - fieldPath: .spec.etcd
          message: 'Setting restoreFrom on an existing Etcd is refused: it would have
            no effect. Restore this Etcd with quorate restore --etcd, or create another
            one. (restore-from-at-creation)'
          reason: FieldValueForbidden
          rule: |-
            !self.spec.?etcd.?restoreFrom.hasValue()
            || oldSelf.spec.?etcd.?restoreFrom.hasValue()
              && (!oldSelf.?status.?clusterID.hasValue() || self.spec.etcd.restoreFrom == oldSelf.spec.etcd.restoreFrom)
        - fieldPath: .spec.replicas
          message: Scaling in is refused while members are joining or bootstrap members
            are being removed. Wait until condition ScaleOperationInProgress is False,
            then scale in again. (scale-in-blocked)
          messageExpression: |-
            'Scaling in from %d to %d replicas is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again%s. (scale-in-blocked)'.format([
              oldSelf.spec.replicas, self.spec.replicas,
              oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
              !has(oldSelf.status.scaleOperation) || oldSelf.status.scaleOperation.type != 'ScalingOut' ? ''
              : oldSelf.status.scaleOperation.from == 0 ? '; a creation or a join that is Stalled can be given up by any smaller size above 0'
              : '; a scale-out that is Stalled can be given up by going back to exactly %d'.format([oldSelf.status.scaleOperation.from])])
          reason: FieldValueForbidden
          rule: |-
            !(self.spec.replicas > 0 && self.spec.replicas < oldSelf.spec.replicas
              && has(oldSelf.status) && has(oldSelf.status.conditions)
              && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                && c.status == 'True' && c.reason in ['ScalingOut', 'BootstrapMembersRemoval'])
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
          message: 'Scaling to 0 is refused while source members are recorded as joined:
            half of a shared cluster would stop, and its quorum with it. Unset bootstrapWithExistingCluster
            once condition ScaleOperationInProgress is False, wait until the source
            members are removed, then scale to 0. (shared-not-to-zero)'
          messageExpression: |-
            'Scaling from %d to 0 is refused while source members are recorded as joined (%d, %s the first): half of a shared cluster would stop, and its quorum with it. %s, then scale to 0%s. (shared-not-to-zero)'.format([
              oldSelf.spec.replicas,
              oldSelf.status.bootstrapWithExistingClusterMembers.size(), oldSelf.status.bootstrapWithExistingClusterMembers[0].name,
              !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster))
              ? 'bootstrapWithExistingCluster is unset already: wait until they are removed and condition ScaleOperationInProgress is False'
              : has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
                  && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
              ? 'Wait until condition ScaleOperationInProgress is False, unset bootstrapWithExistingCluster, wait again'
              : 'Unset bootstrapWithExistingCluster, wait until condition ScaleOperationInProgress is False',
              has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
              ? '; a join that is Stalled ends with fewer replicas above 0, or with the deletion of this Etcd' : ''])
          reason: FieldValueForbidden
          rule: |-
            !(self.spec.replicas == 0 && oldSelf.spec.replicas > 0
              && has(oldSelf.status) && has(oldSelf.status.bootstrapWithExistingClusterMembers)
              && oldSelf.status.bootstrapWithExistingClusterMembers.size() > 0)
        - fieldPath: .spec.etcd
          message: 'Removing source members is refused while this Etcd sleeps: it
            has no member of its own that would keep the data. Set replicas above
            0, wait until condition Ready is True, then remove them again. (sources-stay-while-asleep)'
          reason: FieldValueForbidden
          rule: |-
            !(oldSelf.spec.replicas == 0
              && has(oldSelf.status) && has(oldSelf.status.bootstrapWithExistingClusterMembers)
              && has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
              && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j,
                oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
                && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
                  && self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name))))
        - fieldPath: .spec.storage.size
          message: 'A smaller storage.size is refused: volumes do not shrink, and
            the database may not fit on a new one. Keep the size, or begin a smaller
            Etcd with a snapshot. (storage-not-smaller)'
          reason: FieldValueForbidden
          rule: |-
            [?self.spec.?storage.?size].all(size, [?oldSelf.?status.?space.?volume].all(volume, [?oldSelf.spec.?storage.?size].all(before,
              !quantity(string(size)).isLessThan(quantity(string(volume))) || !quantity(string(size)).isLessThan(quantity(string(before))))))
        - fieldPath: .spec.etcd
          message: 'This minor of etcd is refused: every member must have run 3.5.26
            or a later 3.5 before 3.6, and 3.6.11 or a later 3.6 before 3.7. Set that
            first. (version-below-floor)'
          messageExpression: |-
            [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))
              .map(asked, 'Going to etcd %s is refused: a member runs %s, from which that is not safe. Set %s first, and go on once condition Ready is True. (version-below-floor)'.format(
                asked.startsWith('3.6')
                ? [asked, oldSelf.status.members.filter(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$'))[0].version, '3.5.26 or a later 3.5']
                : [asked, oldSelf.status.members.filter(m, has(m.version) && m.version.matches('^3[.]6[.]([0-9]|10)$'))[0].version, '3.6.11 or a later 3.6']))[0]
          reason: FieldValueForbidden
          rule: |-
            !has(oldSelf.status) || !has(oldSelf.status.members)
            || [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
              asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
              || !oldSelf.status.members.exists(m, has(m.version)
                && (asked.matches('^v?3[.]6[.]|:v?3[.]6') && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')
                  || asked.matches('^v?3[.]7[.]|:v?3[.]7') && m.version.matches('^3[.]6[.]([0-9]|10)$'))))
        - fieldPath: .spec.etcd
          message: 'Going back by two minors of etcd is refused: its downgrade takes
            one at a time. Set a release of the minor before status.clusterVersion
            first. (version-goes-back)'
          messageExpression: |-
            'Going back to etcd %s is refused: every member has run %s, and etcd goes back one minor at a time. Set a release of 3.%d first. (version-goes-back)'.format([
              [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
              oldSelf.status.clusterVersion.find('^3[.][0-9]+'), int(oldSelf.status.clusterVersion.split('.')[1]) - 1])
          reason: FieldValueForbidden
          rule: |-
            !has(oldSelf.status) || !has(oldSelf.status.clusterVersion)
            || [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
              asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
              || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
                int(release.split('.')[1]) >= int(oldSelf.status.clusterVersion.split('.')[1]) - 1))
        - fieldPath: .spec.etcd
          message: 'This version is refused: spec.etcd.image wins over it and has
            another release in it. Set version to that one, or leave it out. (version-matches-image)'
          messageExpression: |-
            'Version %s is refused: spec.etcd.image wins over it and has %s in it. Set version to %s, or leave it out; for another release change image. (version-matches-image)'.format([
              self.spec.etcd.version,
              self.spec.etcd.image in [?oldSelf.spec.?etcd.?image] ? oldSelf.status.members.filter(m, has(m.version))[0].version
              : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*'),
              self.spec.etcd.image in [?oldSelf.spec.?etcd.?image] ? oldSelf.status.members.filter(m, has(m.version))[0].version
              : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*')])
          reason: FieldValueInvalid
          rule: |-
            !has(self.spec.etcd) || !has(self.spec.etcd.version) || !has(self.spec.etcd.image)
            || (self.spec.etcd.image in [?oldSelf.spec.?etcd.?image]
              ? self.spec.etcd.version in [?oldSelf.spec.?etcd.?version]
                || !has(oldSelf.status) || !has(oldSelf.status.members)
                || !oldSelf.status.members.exists(m, has(m.version))
                || oldSelf.status.members.exists(m, self.spec.etcd.version.find('3.*') in [?m.?version])
              : self.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*') in ['', self.spec.etcd.version.find('3.*')])
        - fieldPath: .spec.etcd
          message: 'Skipping a minor of etcd is refused: etcd goes up one minor at
            a time. Set a release of the minor that follows status.clusterVersion
            first. (version-skips-a-minor)'
          messageExpression: |-
            'Going from etcd %s to %s is refused: etcd goes up one minor at a time. Set %s first, and go on once condition Ready is True and status.clusterVersion has followed. (version-skips-a-minor)'.format([
              oldSelf.status.clusterVersion.find('^3[.][0-9]+'),
              [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
              has(oldSelf.status.members) && oldSelf.status.members.exists(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')) ? '3.5.26 or a later 3.5'
              : oldSelf.status.clusterVersion.startsWith('3.5.') ? '3.6.11 or a later 3.6'
              : '3.%d.0 or later'.format([int(oldSelf.status.clusterVersion.split('.')[1]) + 1])])
          reason: FieldValueForbidden
          rule: |-
            !has(oldSelf.status) || !has(oldSelf.status.clusterVersion)
            || [?self.spec.?etcd.?version.or(self.spec.?etcd.?image)].all(asked,
              asked in [?oldSelf.spec.?etcd.?version.or(oldSelf.spec.?etcd.?image)]
              || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
                int(release.split('.')[1]) <= int(oldSelf.status.clusterVersion.split('.')[1]) + 1))
        - fieldPath: .spec.replicas
          message: 'Waking at another size is refused: members and volumes of the
            recorded size are what is there. Wake at status.hibernatedReplicas, then
            scale. (wake-at-recorded-size)'
          messageExpression: |-
            'Waking at %d replicas is refused: the cluster went to sleep with %d members. Set replicas to %d, wait until condition Ready is True, then scale. (wake-at-recorded-size)'.format([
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
