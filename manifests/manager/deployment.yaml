# Written from manifests/chart/templates/manager/deployment.yaml by manifests/render.sh: change it there.
---
# The controllers. One replica is the leader, and the others stand by.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-manager
  namespace: quorate-system
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/component: manager
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: manager
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate
        app.kubernetes.io/component: manager
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: scratch,restore-keys
    spec:
      priorityClassName: system-cluster-critical
      # Longer than the shutdown delay (15s) plus the time to finish open requests (10s).
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: quorate
            app.kubernetes.io/component: manager
        matchLabelKeys: [pod-template-hash]
      serviceAccountName: quorate-controller
      volumes:
      # Room for two snapshots each of Etcds and of Talos clusters, and for three copies in a restore.
      - name: scratch
        emptyDir:
          sizeLimit: 120Gi
      # Holds the keys of a live restore in memory for the lifetime of the pod.
      - name: restore-keys
        emptyDir: {medium: Memory, sizeLimit: 4Mi}
      containers:
      - name: manager
        image: quorate:latest
        imagePullPolicy: IfNotPresent
        readinessProbe:
          httpGet: {path: /readyz, port: probes}
          periodSeconds: 2
          failureThreshold: 3
          timeoutSeconds: 3
        livenessProbe:
          httpGet: {path: /healthz, port: probes}
          periodSeconds: 10
          failureThreshold: 6
          timeoutSeconds: 3
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 50m
            ephemeral-storage: 1Gi
            memory: 96Mi
        args:
        - manager
        - --restore-dir=/tmp/restores
        - --restore-keys-dir=/var/run/quorate/restore-keys
        env:
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        # A restore wipes the manager's own control plane node last.
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: POD_SERVICE_ACCOUNT
          valueFrom:
            fieldRef:
              fieldPath: spec.serviceAccountName
        # The next two variables configure the member pods. They have no value by default,
        # so that a value set with kubectl set env survives the next apply.
        # QUORATE_IMAGE is the image that contains quorate-guard. Defaults to this pod's
        # image.
        - name: QUORATE_IMAGE
        # The etcd image, such as registry.example.com/etcd:v{version}. {version} is
        # replaced with the etcd version. Defaults to the etcd project's image.
        - name: QUORATE_ETCD_IMAGE
        # Set below the memory limit, so that garbage is collected before an OOM kill.
        - name: GOMEMLIMIT
          value: 440MiB
        # The manager reads its own pod to find the image for the members' agent.
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        # A new pod is not ready before a pod of the webhook is, so this Deployment's rollout
        # status covers both.
        - name: QUORATE_ROLE
          value: controllers
        ports:
        - name: probes
          containerPort: 8081
        - name: metrics
          containerPort: 8080
        volumeMounts:
        # Holds unencrypted etcd snapshots while they are verified, and while a live restore
        # may need them.
        - name: scratch
          mountPath: /tmp
        - name: restore-keys
          mountPath: /var/run/quorate/restore-keys
