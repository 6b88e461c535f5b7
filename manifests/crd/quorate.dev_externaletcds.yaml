# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: externaletcds.quorate.dev
spec:
  group: quorate.dev
  names:
    categories:
    - quorate
    kind: ExternalEtcd
    listKind: ExternalEtcdList
    plural: externaletcds
    shortNames:
    - xe
    singular: externaletcd
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: What happens to a dangerous request
      jsonPath: .spec.action
      name: Action
      type: string
    - description: Whether the cluster is protected and all members are healthy
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Whether etcd has a quorum
      jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - description: Whether admission checks the requests for the cluster's objects
      jsonPath: .status.conditions[?(@.type=="Protected")].status
      name: Protected
      type: string
    - description: Protected, or what limits the protection, such as Overridden
      jsonPath: .status.conditions[?(@.type=="Protected")].reason
      name: Protection
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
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
          ExternalEtcd protects an etcd cluster that Quorate does not run, such as that
          of a Helm chart. Admission refuses the requests for its pods, volumes,
          StatefulSet and Nodes that would lose the quorum or data. Quorate changes
          neither etcd nor those objects. Deleting the ExternalEtcd ends the protection.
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
            description: spec says which cluster to protect.
            properties:
              action:
                default: Deny
                description: |-
                  action is Deny, which refuses a dangerous request, or Warn, which admits it
                  with a warning and records it. Defaults to Deny.
                enum:
                - Deny
                - Warn
                type: string
              caRef:
                description: |-
                  caRef names a Secret whose ca.crt is the CA of etcd's serving certificates,
                  for a chart that keeps the CA apart from the client certificate. It replaces
                  the ca.crt of credentialsRef. No other key is used.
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
              credentialsRef:
                description: |-
                  credentialsRef names a Secret with the CA of etcd's serving certificates
                  (ca.crt), a client certificate (tls.crt and tls.key), and a login (username
                  and password). Each of the three is optional, and username defaults to root.
                  Bitnami's keys etcd-root-password, cert.pem and key.pem are read too, so you
                  can name a chart's own Secret. If authentication is enabled, the user needs
                  the role root.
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
              statefulSetRef:
                description: |-
                  statefulSetRef names the StatefulSet whose pods are the etcd members.
                  Immutable.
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
            - statefulSetRef
            type: object
            x-kubernetes-validations:
            - fieldPath: .statefulSetRef
              message: 'Changing spec.statefulSetRef is refused: admission would judge
                one cluster by the members of another. Create a separate ExternalEtcd
                for the other StatefulSet. (statefulset-ref-immutable)'
              reason: FieldValueForbidden
              rule: self.statefulSetRef.name == oldSelf.statefulSetRef.name
          status:
            default:
              observedGeneration: -1
            description: status is the observed state of the cluster. Read-only.
            properties:
              clusterID:
                description: |-
                  clusterID is the ID of the etcd cluster that Quorate protects. It changes
                  only when every pod answers for one other cluster, as after a restore.
                maxLength: 16
                minLength: 1
                pattern: ^[1-9a-f][0-9a-f]*$
                type: string
              conditions:
                description: |-
                  conditions describe the state of the cluster. Quorate: enough voting
                  members are healthy to commit writes; Unknown if Quorate cannot ask.
                  Protected: admission checks the requests for the cluster's objects. Ready:
                  both are True, and every pod has a healthy member. The other conditions
                  are warnings, and are absent instead of False.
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
              endpoints:
                description: endpoints lists the client URLs of the members that have
                  a pod.
                items:
                  description: URL is an HTTP or HTTPS URL with a host and a port,
                    and no path.
                  maxLength: 300
                  minLength: 1
                  pattern: ^https?://[^/\s]+:[0-9]{1,5}$
                  type: string
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              members:
                description: |-
                  members lists all members in etcd's member list, at most 20. Without a
                  quorum it is the last known list, in which no member is healthy.
                items:
                  description: ExternalEtcdMember is a member of an ExternalEtcd's
                    cluster, with its pod.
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
                    pod:
                      description: |-
                        pod is the name of the member's pod. It is unset for a member outside the
                        StatefulSet.
                      maxLength: 253
                      type: string
                    podUID:
                      description: |-
                        podUID is the UID of the pod in which the member was found healthy.
                        Admission does not count on a pod that has replaced it.
                      maxLength: 64
                      type: string
                    pvcs:
                      description: pvcs names the PVCs of the member's pod.
                      items:
                        maxLength: 320
                        type: string
                      maxItems: 4
                      type: array
                      x-kubernetes-list-type: atomic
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
                  membersCheckedAt is when the manager last confirmed the members. It is
                  renewed every 30 seconds, and unset once etcd has given no member list for
                  ten seconds. Admission treats the members as unknown if it is unset or
                  older than a minute.
                format: date-time
                type: string
              notice:
                description: |-
                  notice describes a request for the StatefulSet that the webhook has seen
                  within the last minute.
                properties:
                  at:
                    description: at is when the webhook saw the request.
                    format: date-time
                    type: string
                  checked:
                    description: checked is true once the members have been checked
                      after the request.
                    type: boolean
                  deletionRefused:
                    description: |-
                      deletionRefused is true if the StatefulSet's deletion was refused. Its
                      companions then cannot be deleted either.
                    type: boolean
                  dropped:
                    description: |-
                      dropped lists the dependencies that the new pod template does not need, at
                      most 64. They can be deleted.
                    items:
                      maxLength: 300
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  id:
                    description: id tells one notice from the next.
                    maxLength: 64
                    type: string
                required:
                - at
                - id
                type: object
              observedGeneration:
                description: |-
                  observedGeneration is the metadata.generation that this status reflects.
                  A value below 1 means that the controller has not seen the object yet.
                format: int64
                minimum: -1
                type: integer
              overrides:
                description: |-
                  overrides lists the annotations that skip a check on the cluster's objects,
                  on the Nodes of its pods, and on the keys of its backups, at most 64.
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
              pods:
                description: pods has what etcd in each pod last answered, at most
                  20.
                items:
                  description: ExternalEtcdPod is what etcd in one pod has answered.
                  properties:
                    answer:
                      description: |-
                        answer is Member if etcd has a leader, NoLeader if it reports none, Denied if
                        it has a leader but refuses the credentials, and None otherwise.
                      enum:
                      - Member
                      - NoLeader
                      - Denied
                      - None
                      type: string
                    clusterID:
                      description: clusterID is the cluster that the pod last answered
                        for.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    dataUID:
                      description: |-
                        dataUID is the UID of the pod's newest PVC, or of the pod if its data is
                        ephemeral. The fields below are forgotten when it changes.
                      maxLength: 64
                      type: string
                    diverged:
                      description: |-
                        diverged is true if the pod has other data than the protected cluster: it has
                        another cluster ID, or its cluster has gone back to a lower revision. Its
                        volume cannot be deleted, and no other can while the StatefulSet wants the pod.
                      type: boolean
                    memberID:
                      description: memberID is the member that the pod last answered
                        as.
                      maxLength: 16
                      minLength: 1
                      pattern: ^[1-9a-f][0-9a-f]*$
                      type: string
                    name:
                      description: name is the pod's name.
                      maxLength: 253
                      type: string
                    restarts:
                      description: |-
                        restarts is how often the pod's containers had restarted. Admission ignores
                        the answer after another restart.
                      format: int32
                      minimum: 0
                      type: integer
                    revision:
                      description: revision is the revision that the pod last reported,
                        renewed every 30 seconds.
                      format: int64
                      minimum: 0
                      type: integer
                    since:
                      description: since is when the manager first got this answer
                        from this run of the pod.
                      format: date-time
                      type: string
                    steady:
                      description: |-
                        steady is true once the answer has lasted for longer than an election, or than
                        the temporary etcd of a start script.
                      type: boolean
                    uid:
                      description: uid is the UID of the pod that was asked. It is
                        unset while the pod is missing.
                      maxLength: 64
                      type: string
                    untrusted:
                      description: untrusted is true if the answer is None because
                        the TLS handshake fails.
                      type: boolean
                  required:
                  - answer
                  - name
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              podsCheckedAt:
                description: |-
                  podsCheckedAt is when the manager last asked the pods. It is renewed every 30
                  seconds. Admission ignores the answers if it is older than a minute.
                format: date-time
                type: string
              problems:
                description: |-
                  problems has the identity, the severity and the parts of the messages in
                  conditions, at most 16.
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
              revision:
                description: |-
                  revision is a revision that this cluster has reached, renewed every 30
                  seconds. An emptied cluster can have the same ID, but has a lower revision.
                format: int64
                minimum: 0
                type: integer
              statefulSet:
                description: |-
                  statefulSet is what the controller last read from the StatefulSet. It stays
                  while the StatefulSet is missing, so that the volumes stay protected.
                properties:
                  claimTemplates:
                    description: claimTemplates names the volumeClaimTemplates, at
                      most 4.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 4
                    type: array
                    x-kubernetes-list-type: atomic
                  companions:
                    description: |-
                      companions lists the PodDisruptionBudgets and the NetworkPolicies that select
                      the pods, at most 64. An upgrade can delete them, but an uninstallation that
                      was refused cannot.
                    items:
                      maxLength: 300
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  dependencies:
                    description: |-
                      dependencies lists the other objects that the pods or their clients need, at
                      most 64, such as services/etcd and secrets/etcd. They cannot be deleted.
                    items:
                      maxLength: 300
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  ephemeral:
                    description: |-
                      ephemeral is true if etcd's data directory is neither on a PVC nor on a
                      hostPath volume, so that a member loses its data with its pod.
                    type: boolean
                  replicas:
                    description: replicas is the StatefulSet's spec.replicas.
                    format: int32
                    minimum: 0
                    type: integer
                  selector:
                    description: selector is the label selector of the pods, as a
                      string.
                    maxLength: 4096
                    type: string
                required:
                - replicas
                - selector
                type: object
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
