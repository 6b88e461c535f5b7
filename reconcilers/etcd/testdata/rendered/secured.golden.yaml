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
      founders:
      - name: main-0
        peerURLs:
        - http://main-0.main-peer.plant.svc:2380
      - name: main-1
        peerURLs:
        - http://main-1.main-peer.plant.svc:2380
      - name: main-2
        peerURLs:
        - http://main-2.main-peer.plant.svc:2380
      replicas: 3
      token: 11111111-2222-3333-4444-555555555555
    dataDir: /var/lib/etcd/data
    etcd:
      auto-compaction-mode: periodic
      auto-compaction-retention: 1h
      client-transport-security:
        cert-file: /etc/etcd/client-tls/tls.crt
        key-file: /etc/etcd/client-tls/tls.key
      listen-client-urls: https://0.0.0.0:2379
      listen-peer-urls: http://0.0.0.0:2380
      strict-reconfig-check: true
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
    uid: 11111111-2222-3333-4444-555555555555
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
  name: main-members
  namespace: plant
  ownerReferences:
  - apiVersion: quorate.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: Etcd
    name: main
    uid: 11111111-2222-3333-4444-555555555555
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/instance: main
          app.kubernetes.io/managed-by: quorate
          app.kubernetes.io/name: etcd
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
      podSelector: {}
    ports:
    - port: metrics
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: main
      app.kubernetes.io/managed-by: quorate
      app.kubernetes.io/name: etcd
  policyTypes:
  - Ingress
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    example.com/internal: "true"
  labels:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
    team: shop
  name: main
  namespace: plant
  ownerReferences:
  - apiVersion: quorate.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: Etcd
    name: main
    uid: 11111111-2222-3333-4444-555555555555
spec:
  loadBalancerSourceRanges:
  - 192.0.2.0/24
  ports:
  - name: client
    port: 2379
    targetPort: client
  selector:
    app.kubernetes.io/instance: main
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/name: etcd
  type: LoadBalancer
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
    uid: 11111111-2222-3333-4444-555555555555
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
    uid: 11111111-2222-3333-4444-555555555555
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
    uid: 11111111-2222-3333-4444-555555555555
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
        quorate.dev/etcd-image: etcd:v3.6.16
        quorate.dev/options: 34476c47f968dfaf
        quorate.dev/spec-options: 486191549ee0734c
        quorate.dev/template: template:ca1789eadcf31358
        quorate.dev/token-key: 992a93455c71fedd
        quorate.dev/trusted: 'client: server.example.com (b37d5480)'
      labels:
        app.kubernetes.io/instance: main
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: example.com/disk
                operator: In
                values:
                - ssd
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
        - containerPort: 2381
          name: metrics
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
        - mountPath: /etc/etcd/token-key
          name: token-key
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
        - name: QUORATE_ETCD_OPTIONS
          value: '{"auth-token":"jwt,sign-method=HS256,priv-key=/etc/etcd/token-key/token-key,ttl=720h0m0s","grpc-keepalive-timeout":30000000000,"listen-metrics-urls":"http://0.0.0.0:2381","max-txn-ops":512}'
        - name: QUORATE_LOGIN_DIR
          value: /etc/etcd/login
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
        - mountPath: /etc/etcd/login
          name: login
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
        - name: QUORATE_ETCD_OPTIONS
          value: '{"auth-token":"jwt,sign-method=HS256,priv-key=/etc/etcd/token-key/token-key,ttl=720h0m0s","grpc-keepalive-timeout":30000000000,"listen-metrics-urls":"http://0.0.0.0:2381","max-txn-ops":512}'
        - name: QUORATE_LOGIN_DIR
          value: /etc/etcd/login
        - name: QUORATE_SERVER_TLS
          value: /etc/etcd/client-tls
        - name: QUORATE_CLIENT_TLS
          value: /etc/etcd/agent-tls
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
        - mountPath: /etc/etcd/client-tls
          name: client-tls
          readOnly: true
        - mountPath: /etc/etcd/agent-tls
          name: agent-tls
          readOnly: true
        - mountPath: /etc/etcd/login
          name: login
          readOnly: true
      priorityClassName: quorate-etcd
      securityContext:
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: main-member
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: main
            app.kubernetes.io/managed-by: quorate
            app.kubernetes.io/name: etcd
        maxSkew: 1
        nodeTaintsPolicy: Honor
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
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
          secretName: server
      - name: token-key
        projected:
          defaultMode: 288
          sources:
          - secret:
              items:
              - key: token-key
                path: token-key
              name: main-quorate-token-key
      - name: login
        projected:
          defaultMode: 288
          sources:
          - secret:
              items:
              - key: token-key
                path: token-key
              name: main-quorate-token-key
          - secret:
              items:
              - key: etcd-root-password
                path: password
              name: root
              optional: true
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      annotations:
        example.com/tier: gold
      labels:
        app.kubernetes.io/instance: main
        app.kubernetes.io/managed-by: quorate
        app.kubernetes.io/name: etcd
        team: shop
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 8Gi
