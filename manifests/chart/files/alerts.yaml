# Rules for Prometheus over the metrics of the manager, which must be scraped with honor_labels.
groups:
- name: quorate
  rules:
  - alert: QuorateNoQuorum
    expr: max by (namespace, etcd) (quorate_etcd_quorate) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has no quorum, and takes no writes.
      runbook: Read the condition Quorate with kubectl describe etcd. Bring the pods and nodes that it names back, and delete no volume.
  - alert: QuorateNeedsRecovery
    expr: max by (namespace, etcd) (quorate_etcd_needs_recovery) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has lost too many volumes for its quorum to come back.
      runbook: Run the command that kubectl get etcd -o wide shows. It prints a plan and asks before it changes anything.
  - alert: QuorateVolumeTerminating
    expr: max by (namespace, etcd) (quorate_etcd_terminating_volumes) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has a PVC that was deleted. Its data is lost when its pod stops.
      runbook: Delete no pod and drain no node of this Etcd. Read ERR_VOLUME_TERMINATING in status.lastErrors, which says whether Quorate can replace the member by itself.
  - alert: QuorateMemberUnhealthy
    expr: max by (namespace, etcd) (quorate_etcd_unhealthy_members > 0 and quorate_etcd_quorate == 1)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has a member that is not healthy.
      runbook: Read the condition Ready, and heal the pod that it names. If its node and volume are gone for good, delete its claim and its pod, and it joins anew.
  - alert: QuorateNearQuota
    expr: max by (namespace, etcd) (quorate_etcd_database_bytes / quorate_etcd_quota_bytes) > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has used {{ $value | humanizePercentage }} of its quota.
      runbook: Compare SIZE and IN USE in kubectl get etcd -o wide. If most is in use, delete keys, keep less history with spec.etcd.autoCompaction, or raise spec.storage.size, and spec.etcd.quota if it is set.
  - alert: QuorateAlarm
    expr: max by (namespace, etcd) (quorate_etcd_alarms) > 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has an alarm, and refuses writes.
      runbook: Read the condition Ready. For NOSPACE it names the keys that fill the database; delete some or raise the quota. For CORRUPT, replace the member that it names, then run etcdctl alarm disarm.
  - alert: QuorateBlocked
    expr: max by (namespace, etcd) (quorate_etcd_blocked) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} cannot become what its spec asks for.
      runbook: Read status.lastErrors and the condition Stalled. Each names its way out.
  - alert: QuorateBackupFailing
    expr: max by (namespace, etcdbackup, talosetcdbackup) (quorate_etcdbackup_failing or quorate_talosetcdbackup_failing) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: Backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }} fails.
      runbook: Read the condition Ready of the backup, mend the store or the Secret that it names, and run quorate backup now.
  - alert: QuorateManagerDown
    expr: absent(quorate_rule_drift)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: No manager of Quorate is scraped, so no other alert of it can fire.
      runbook: Run quorate doctor, and look at the pods of the manager. Etcds run on meanwhile, but nothing heals them or backs them up, and changes are refused.
