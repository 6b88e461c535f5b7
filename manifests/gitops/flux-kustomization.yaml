# Flux understands Quorate's conditions without any configuration. Add these checks to a Kustomization
# with wait: true (Flux 2.5 or later) if a hibernated Etcd, an ExternalEtcd without replicas, or a
# backup that has no snapshot yet should not hold it up.
spec:
  healthCheckExprs:
  - apiVersion: quorate.dev/v1alpha1
    kind: Etcd
    failed: &failed status.conditions.exists(c, c.type == 'Stalled')
    current: &current status.conditions.exists(c, c.type == 'Ready' && (c.status == 'True' || c.reason in ['Hibernated', 'NoSnapshot']))
  - apiVersion: quorate.dev/v1alpha1
    kind: EtcdBackup
    failed: *failed
    current: *current
  - apiVersion: quorate.dev/v1alpha1
    kind: ExternalEtcd
    failed: *failed
    current: *current
  - apiVersion: quorate.dev/v1alpha1
    kind: ExternalEtcdBackup
    failed: *failed
    current: *current
