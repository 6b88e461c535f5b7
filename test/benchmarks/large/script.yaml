apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{.Name}}}
spec:
  replicas: {{.Replicas}}
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: {{.Name}}}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
  template:
    metadata: {labels: {app: {{.Name}}}}
    spec:
      # A leader that stops together with its followers would wait seven seconds for a successor.
      terminationGracePeriodSeconds: 2
      enableServiceLinks: false
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: {{.Name}}}}}
      {{- if .Snapshot}}
      initContainers:
      - name: restore
        image: {{.Tools}}
        command:
        - /busybox
        - sh
        - -euc
        - |
          set -o pipefail
          /busybox rm -rf /volume/data &
          /download "$SNAPSHOT" | /age -d -i /vault/identity -o /volume/snapshot
          wait
          /etcdutl snapshot restore /volume/snapshot --data-dir=/volume/data --name=$POD \
            --initial-advertise-peer-urls=http://$POD.default.svc:2380 --initial-cluster={{.Members}} --initial-cluster-token={{.Token}}
          /busybox rm /volume/snapshot
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: SNAPSHOT, value: "{{.Snapshot}}"}
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts: [{name: data, mountPath: /volume}, {name: vault, mountPath: /vault}]
      volumes: [{name: vault, secret: {secretName: vault}}]
      {{- end}}
      containers:
      - name: etcd
        image: gcr.io/etcd-development/etcd:v{{.Version}}
        args:
        - --name=$(POD)
        - --data-dir=/volume/data
        - --listen-client-urls=http://0.0.0.0:2379
        - --listen-peer-urls=http://0.0.0.0:2380
        - --advertise-client-urls=http://$(POD).default.svc:2379
        - --initial-advertise-peer-urls=http://$(POD).default.svc:2380
        - --initial-cluster={{.Members}}
        - --initial-cluster-state={{if gt .Replicas 3}}existing{{else}}new{{end}}
        - --quota-backend-bytes=9663676416
        env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
        readinessProbe: {httpGet: {path: /readyz, port: 2379}, periodSeconds: 1}
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts: [{name: data, mountPath: /volume}]
