# Written from manifests/chart/templates/manager/webhook.yaml by manifests/render.sh: change it there.
---
# The admission webhook fails closed, so it runs apart from the controllers, which talk to
# servers that users control.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-webhook
  namespace: quorate-system
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/component: webhook
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: webhook
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate
        app.kubernetes.io/component: webhook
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
            app.kubernetes.io/component: webhook
        matchLabelKeys: [pod-template-hash]
      serviceAccountName: quorate-webhook
      containers:
      # The pod is ready once a TLS handshake with its own webhook succeeds against the CA
      # that the API server trusts. It becomes unready when shutdown starts.
      - name: webhook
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
            memory: 96Mi
        args:
        - manager
        env:
        - name: QUORATE_ROLE
          value: webhook
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: GOMEMLIMIT
          value: 440MiB
        - name: QUORATE_WEBHOOK_ADDRESS
          value: ":10250"
        ports:
        - name: webhook
          containerPort: 10250
        - name: probes
          containerPort: 8081
        - name: metrics
          containerPort: 8080
