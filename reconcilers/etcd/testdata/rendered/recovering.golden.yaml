apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
  name: main-member
  namespace: plant
  ownerReferences:
  - apiVersion: quorate.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: Etcd
    name: main
    uid: main
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
  name: main
  namespace: plant
  ownerReferences:
  - apiVersion: quorate.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: Etcd
    name: main
    uid: main
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 0
  revisionHistoryLimit: 2
  selector:
    matchLabels:
      app.kubernetes.io/instance: main
      app.kubernetes.io/managed-by: quorate
      app.kubernetes.io/name: etcd
  serviceName: main-peer
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: run
        quorate.dev/agent-image: quorate:1
        quorate.dev/defaults: priority,requests
        quorate.dev/etcd-image: etcd:v3.6.16
        quorate.dev/options: 11fab5982fdf4714
        quorate.dev/template: template:ca1789eadcf31358
      labels:
        app.kubernetes.io/instance: main
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/instance: main
                app.kubernetes.io/managed-by: quorate
                app.kubernetes.io/name: etcd
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - command:
        - etcd
        - --config-file=/run/quorate/etcd.yaml
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        image: etcd:v3.6.16
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: etcd
        ports:
        - containerPort: 2379
          name: client
        - containerPort: 2380
          name: peer
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 100m
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: data
        - mountPath: /run/quorate
          name: run
      - command:
        - /quorate-guard
        - serve
        - --config=/etc/quorate/guard.yaml
        - --etcd-config=/run/quorate/etcd.yaml
        - --bind-address=0.0.0.0:8081
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        image: quorate:1
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: guard
        ports:
        - containerPort: 8081
          name: probe
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz?wait=true
            port: probe
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            cpu: 500m
            memory: 256Mi
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: data
        - mountPath: /run/quorate
          name: run
        - mountPath: /etc/quorate
          name: config
          readOnly: true
      enableServiceLinks: false
      initContainers:
      - command:
        - /quorate-guard
        - prepare
        - --config=/etc/quorate/guard.yaml
        - --etcd-config=/run/quorate/etcd.yaml
        - --termination-message=/dev/termination-log
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: ETCD_RELEASE
          value: 3.6.16
        - name: QUORATE_BIND_ADDRESS
          value: 0.0.0.0:8081
        image: quorate:1
        imagePullPolicy: IfNotPresent
        name: prepare
        resources:
          limits:
            cpu: 500m
            memory: 256Mi
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: data
        - mountPath: /run/quorate
          name: run
        - mountPath: /etc/quorate
          name: config
          readOnly: true
      priorityClassName: quorate-etcd
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: main-member
      terminationGracePeriodSeconds: 30
      volumes:
      - configMap:
          name: main-guard
        name: config
      - emptyDir: {}
        name: run
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      labels:
        app.kubernetes.io/instance: main
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 8Gi
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
  name: data-main-1
  namespace: plant
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 8Gi
status: {}
---
metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: run
    karpenter.sh/do-not-disrupt: "true"
    quorate.dev/agent-image: quorate:1
    quorate.dev/defaults: priority,requests
    quorate.dev/etcd-image: etcd:v3.6.16
    quorate.dev/options: 11fab5982fdf4714
    quorate.dev/seed: recover 0  0
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd-seed
  name: main-seed
  namespace: plant
  ownerReferences:
  - apiVersion: quorate.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: Etcd
    name: main
    uid: main
spec:
  affinity: {}
  automountServiceAccountToken: false
  containers:
  - command:
    - /quorate
    - seed-member
    - /var/lib/etcd/data
    - /etc/quorate-identity/identity
    - /dev/termination-log
    env:
    - name: QUORATE_SEED
      value: '{"name":"main-1","peerURL":"http://main-1.main-peer.plant.svc:2380","token":"recover","survivor":{"clusterID":"c1","term":2,"index":40}}'
    - name: QUORATE_BIND_ADDRESS
      value: 0.0.0.0:8081
    image: quorate:1
    imagePullPolicy: IfNotPresent
    name: seed
    resources:
      limits:
        memory: 1Gi
      requests:
        cpu: 10m
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: data
  enableServiceLinks: false
  priorityClassName: quorate-etcd
  restartPolicy: OnFailure
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: main-member
  terminationGracePeriodSeconds: 30
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-main-1
status: {}
