apiVersion: v1
data:
  guard.yaml: |
    clientURLs:
    - https://{name}.main-peer.plant.svc:2379
    cluster:
      clientEndpoints:
      - https://main.plant.svc:2379
      - https://main-0.main-peer.plant.svc:2379
      - https://main-1.main-peer.plant.svc:2379
      - https://main-2.main-peer.plant.svc:2379
      - http://old.example.com:2379
      id: c3
      replicas: 3
      token: main
    dataDir: /var/lib/etcd/data
    etcd:
      client-transport-security:
        cert-file: /etc/etcd/client-tls/tls.crt
        client-cert-auth: true
        key-file: /etc/etcd/client-tls/tls.key
        trusted-ca-file: /etc/etcd/client-tls/ca.crt
      listen-client-urls: https://0.0.0.0:2379
      listen-peer-urls: http://0.0.0.0:2380
      strict-reconfig-check: true
    ledger:
    - clusterID: c3
      memberID: a4
    - clusterID: c3
      memberID: a3
    peerURLs:
    - http://{name}.main-peer.plant.svc:2380
    tls:
      caFile: /etc/etcd/agent-tls/ca.crt
      certFile: /etc/etcd/agent-tls/tls.crt
      keyFile: /etc/etcd/agent-tls/tls.key
kind: ConfigMap
metadata:
  annotations:
    reloader.stakater.com/ignore: "true"
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
  name: main-guard
  namespace: plant
  ownerReferences:
  - apiVersion: quorate.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: Etcd
    name: main
    uid: main
---
apiVersion: policy/v1
kind: PodDisruptionBudget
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
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/instance: main
      app.kubernetes.io/managed-by: quorate
      app.kubernetes.io/name: etcd
  unhealthyPodEvictionPolicy: IfHealthyBudget
---
apiVersion: v1
kind: Service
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
  ports:
  - name: client
    port: 2379
    targetPort: client
  selector:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
  name: main-peer
  namespace: plant
  ownerReferences:
  - apiVersion: quorate.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: Etcd
    name: main
    uid: main
spec:
  clusterIP: None
  ports:
  - name: peer
    port: 2380
    targetPort: peer
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
---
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
  replicas: 3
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
        quorate.dev/etcd-image: etcd:v3.5.35
        quorate.dev/options: 65109b98f282bc86
        quorate.dev/template: template:ca1789eadcf31358
        quorate.dev/trusted: 'client: server.example.com (b37d5480)'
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
        image: etcd:v3.5.35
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
          requests:
            cpu: 100m
            memory: 256Mi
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
        - mountPath: /etc/etcd/client-tls
          name: client-tls
          readOnly: true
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
        - name: QUORATE_SERVER_TLS
          value: /etc/etcd/client-tls
        - name: QUORATE_CLIENT_TLS
          value: /etc/etcd/agent-tls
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
            scheme: HTTPS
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
        - mountPath: /etc/etcd/client-tls
          name: client-tls
          readOnly: true
        - mountPath: /etc/etcd/agent-tls
          name: agent-tls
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
        - name: QUORATE_SERVER_TLS
          value: /etc/etcd/client-tls
        - name: QUORATE_CLIENT_TLS
          value: /etc/etcd/agent-tls
        - name: ETCD_RELEASE
          value: 3.5.35
        - name: QUORATE_BIND_ADDRESS
          value: 0.0.0.0:8081
        - name: QUORATE_REPLACED_CLUSTERS
          value: c1,c2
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
        - mountPath: /etc/etcd/client-tls
          name: client-tls
          readOnly: true
        - mountPath: /etc/etcd/agent-tls
          name: agent-tls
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
      - name: client-tls
        secret:
          defaultMode: 288
          items:
          - key: tls.crt
            path: tls.crt
          - key: tls.key
            path: tls.key
          - key: ca.crt
            path: ca.crt
          secretName: server
      - name: agent-tls
        secret:
          defaultMode: 288
          items:
          - key: tls.crt
            path: tls.crt
          - key: tls.key
            path: tls.key
          - key: ca.crt
            path: ca.crt
          secretName: client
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
          storage: 1Gi
