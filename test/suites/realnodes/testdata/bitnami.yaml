# The objects that Bitnami's chart makes for a release named shop-etcd, reduced to what a migration meets.
apiVersion: v1
kind: Secret
metadata: {name: shop-etcd}
stringData: {etcd-root-password: kept}
---
apiVersion: v1
kind: Service
metadata: {name: shop-etcd-headless}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: shop-etcd}
  ports: [{name: client, port: 2379, targetPort: client}, {name: peer, port: 2380, targetPort: peer}]
---
apiVersion: v1
kind: Service
metadata: {name: shop-etcd}
spec:
  selector: {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: shop-etcd}
  ports: [{name: client, port: 2379, targetPort: client}, {name: peer, port: 2380, targetPort: peer}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: shop-etcd}
spec:
  replicas: 3
  serviceName: shop-etcd-headless
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: shop-etcd}
  template:
    metadata:
      labels: {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: shop-etcd}
    spec:
      enableServiceLinks: false
      securityContext: {runAsUser: 1001, runAsGroup: 1001, fsGroup: 1001}
      containers:
      - name: etcd
        image: gcr.io/etcd-development/etcd:vVERSION
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: DOMAIN, value: shop-etcd-headless.default.svc.cluster.local}
        command:
        - etcd
        - --name=$(POD)
        - --data-dir=/bitnami/etcd/data
        - --listen-client-urls=http://0.0.0.0:2379
        - --listen-peer-urls=http://0.0.0.0:2380
        - --advertise-client-urls=http://$(POD).$(DOMAIN):2379,http://shop-etcd.default.svc.cluster.local:2379
        - --initial-advertise-peer-urls=http://$(POD).$(DOMAIN):2380
        - --initial-cluster=shop-etcd-0=http://shop-etcd-0.$(DOMAIN):2380,shop-etcd-1=http://shop-etcd-1.$(DOMAIN):2380,shop-etcd-2=http://shop-etcd-2.$(DOMAIN):2380
        # The chart signs tokens with a key of its own too, so no token works on both sides.
        - --auth-token=jwt,sign-method=HS256,priv-key=/token/etcd-root-password,ttl=10m
        ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}]
        readinessProbe: {httpGet: {path: /readyz, port: client}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /bitnami/etcd}, {name: token, mountPath: /token}]
      volumes: [{name: token, secret: {secretName: shop-etcd}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}
