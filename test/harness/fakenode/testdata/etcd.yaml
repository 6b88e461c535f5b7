apiVersion: v1
kind: Service
metadata: {name: main-peer}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: main}
  ports: [{name: peer, port: 2380}, {name: client, port: 2379}]
---
apiVersion: v1
kind: Service
metadata: {name: main}
spec:
  selector: {app: main}
  ports: [{name: client, port: 2379}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: main}
data:
  agent.yaml: |
    dataDir: /var/lib/etcd
    peerURLs: ["http://{name}.main-peer.NAMESPACE.svc:2380"]
    clientURLs: ["http://{name}.main-peer.NAMESPACE.svc:2379"]
    cluster:
      token: 6a1f2a52
      replicas: 3
      founders:
      - {name: main-0, peerURLs: ["http://main-0.main-peer.NAMESPACE.svc:2380"]}
      - {name: main-1, peerURLs: ["http://main-1.main-peer.NAMESPACE.svc:2380"]}
      - {name: main-2, peerURLs: ["http://main-2.main-peer.NAMESPACE.svc:2380"]}
      clientEndpoints:
      - http://main.NAMESPACE.svc:2379
      - http://main-0.main-peer.NAMESPACE.svc:2379
      - http://main-1.main-peer.NAMESPACE.svc:2379
      - http://main-2.main-peer.NAMESPACE.svc:2379
    etcd:
      listen-peer-urls: http://0.0.0.0:2380
      listen-client-urls: http://0.0.0.0:2379
      logger: zap
      log-level: warn
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: main}
spec:
  serviceName: main-peer
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: main}}
  template:
    metadata: {labels: {app: main}}
    spec:
      terminationGracePeriodSeconds: 20
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {app: main}}
      initContainers:
      - name: prepare
        image: registry.example.com/quorate-guard:v1.0.0
        command: [/quorate-guard, prepare, --config=/etc/quorate/guard.yaml, --etcd-config=/run/quorate/etcd.yaml, --termination-message=/dev/termination-log]
        env: &env
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        volumeMounts: &mounts
        - {name: data, mountPath: /var/lib/etcd}
        - {name: config, mountPath: /etc/quorate}
        - {name: run, mountPath: /run/quorate}
      - name: guard
        restartPolicy: Always
        image: registry.example.com/quorate-guard:v1.0.0
        command: [/quorate-guard, serve, --config=/etc/quorate/guard.yaml, --etcd-config=/run/quorate/etcd.yaml, "--bind-address=0.0.0.0:8081"]
        readinessProbe: {httpGet: {path: /readyz, port: 8081}, periodSeconds: 1}
        env: *env
        volumeMounts: *mounts
      containers:
      - name: etcd
        image: registry.example.com/etcd:v3.7.3
        command: [etcd]
        args: [--config-file=/run/quorate/etcd.yaml]
        env: *env
        volumeMounts: *mounts
      volumes:
      - {name: run, emptyDir: {}}
      - {name: config, configMap: {name: main, items: [{key: agent.yaml, path: guard.yaml}]}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
