# A primary and a replica, with Patroni's default timeouts. The pods have no image of their own, and run this machine's programs.
apiVersion: v1
kind: ConfigMap
metadata: {name: patroni}
data:
  passwd: |
    postgres:x:999:999::/tmp:/bin/sh
  patroni.yaml: |
    scope: shop
    etcd3:
      protocol: https
      use_proxies: true
      cacert: /etcd/ca.crt
      cert: /etcd/tls.crt
      key: /etcd/tls.key
    restapi: {listen: "0.0.0.0:8008"}
    watchdog: {mode: "off"}
    bootstrap:
      dcs: {ttl: 30, loop_wait: 10, retry_timeout: 10}
      initdb: [no-sync]
    postgresql:
      listen: 0.0.0.0:5432
      data_dir: /data/postgres
      basebackup: {checkpoint: fast}
      parameters: {unix_socket_directories: /tmp, huge_pages: "off"}
      pg_hba: [local all all trust, host all all all trust, host replication all all trust]
      authentication:
        superuser: {username: postgres}
        replication: {username: replicator}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: patroni}
spec:
  replicas: 2
  selector: {matchLabels: {app: patroni}}
  template:
    metadata: {labels: {app: patroni}}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch}
      containers:
      - name: patroni
        image: example.com/empty:1
        command: [/usr/bin/patroni, /config/patroni.yaml]
        env:
        - {name: PATH, value: "POSTGRES_PROGRAMS:/usr/bin"}
        - {name: PGHOST, value: /tmp}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(POD_IP):8008"}
        - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(POD_IP):5432"}
        # Patroni ignores the variables for the login unless another variable configures etcd3.
        - {name: PATRONI_ETCD3_HOST, value: "orders.default.svc:2379"}
        - {name: PATRONI_ETCD3_USERNAME, valueFrom: {secretKeyRef: {name: orders-quorate-user-patroni, key: username}}}
        - {name: PATRONI_ETCD3_PASSWORD, valueFrom: {secretKeyRef: {name: orders-quorate-user-patroni, key: password}}}
        readinessProbe: {httpGet: {path: /health, port: 8008}, periodSeconds: 2, timeoutSeconds: 5}
        volumeMounts:
        - {name: usr, mountPath: /usr, readOnly: true}
        - {name: bin, mountPath: /bin, readOnly: true}
        - {name: lib, mountPath: /lib, readOnly: true}
        - {name: lib64, mountPath: /lib64, readOnly: true}
        - {name: config, mountPath: /config}
        - {name: config, mountPath: /etc/passwd, subPath: passwd}
        - {name: etcd, mountPath: /etcd}
        - {name: tmp, mountPath: /tmp}
        - {name: data, mountPath: /data}
      volumes:
      - {name: usr, hostPath: {path: /usr}}
      - {name: bin, hostPath: {path: /usr/bin}}
      - {name: lib, hostPath: {path: /usr/lib}}
      - {name: lib64, hostPath: {path: /usr/lib64}}
      - {name: config, configMap: {name: patroni}}
      - {name: etcd, secret: {secretName: orders-quorate-user-patroni}}
      - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
