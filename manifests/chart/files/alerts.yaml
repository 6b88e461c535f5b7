# Prometheus alerting rules for Quorate. Scrape the manager's metrics with honor_labels enabled.
# The chart replaces the beginning of each runbook_url with the value metrics.manualURL.
groups:
- name: quorate
  rules:
  - alert: QuorateNoQuorum
    expr: max by (namespace, etcd) (quorate_etcd_quorate) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has lost quorum and cannot accept writes.
      # The command is looked up here. As a label of the alert, each change of it would restart the alert.
      runbook: >-
        Run kubectl describe etcd {{ $labels.etcd }} -n {{ $labels.namespace }} and check the Quorate condition. Bring back or move the pods that it names, which loses nothing. Do not delete any PVC.{{ range printf "max by (command) (quorate_etcd_recovery_info{namespace='%s',etcd='%s'})" $labels.namespace $labels.etcd | query }}
        Only if those members cannot return, make sure that lost nodes are powered off, and run this command, which shows its plan first: {{ .Labels.command }}{{ end }}
      command: &etcd kubectl describe etcd {{ $labels.etcd }} -n {{ $labels.namespace }}
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#the-quorum-is-lost
  - alert: QuorateNeedsRecovery
    expr: max by (namespace, etcd) (quorate_etcd_needs_recovery) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has lost too many volumes to regain quorum.
      runbook: >-
        Run kubectl describe etcd {{ $labels.etcd }} -n {{ $labels.namespace }} and do what the Ready condition asks for first.{{ range printf "max by (command) (quorate_etcd_recovery_info{namespace='%s',etcd='%s'})" $labels.namespace $labels.etcd | query }}
        Then run this command, which shows its plan first: {{ .Labels.command }}{{ end }}
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#the-quorum-is-lost
  - alert: QuorateVolumeTerminating
    expr: max by (namespace, etcd) (quorate_etcd_terminating_volumes) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has a deleted PVC or PersistentVolume, whose data may be lost when its pod stops.
      runbook: Do not delete this Etcd's pods or drain their nodes. ERR_VOLUME_TERMINATING in status.lastErrors reports whether Quorate can replace the member automatically.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/protection.md#if-a-pvc-is-deleted-anyway
  - alert: QuorateDataDisputed
    expr: max by (namespace, etcd) (quorate_etcd_data_disputed) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: The members of Etcd {{ $labels.namespace }}/{{ $labels.etcd }} have different data, and node drains wait until that is resolved.
      runbook: Do not restart a member or force a drain. Choose the data to keep with a command from ERR_DATA_MISMATCH in status.lastErrors. With a backup, the VersionsSaved condition has the command that lists the differing keys.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/etcd/repair.md#choose-the-data-to-keep
  - alert: QuorateDataOverwritten
    expr: max by (namespace, etcd) (quorate_etcd_data_overwritten) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has lost one version of its disputed data, and may have kept the wrong one.
      runbook: Check the data, and restore a snapshot if it is wrong. Otherwise run the command from ERR_DATA_OVERWRITTEN in status.lastErrors.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/etcd/repair.md#if-a-version-was-overwritten
  - alert: QuorateMemberUnhealthy
    expr: max by (namespace, etcd) (quorate_etcd_unhealthy_members > 0 and quorate_etcd_quorate == 1)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has an unhealthy member.
      runbook: Check the Ready condition and status.lastOperation. They name the cause, and say whether Quorate will repair the member or which command replaces it.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#a-member-is-unhealthy
  - alert: QuorateNearQuota
    expr: max by (namespace, etcd) (quorate_etcd_database_bytes / quorate_etcd_quota_bytes) > 0.8
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has used {{ $value | humanizePercentage }} of its quota.
      runbook: Compare SIZE and IN USE in kubectl get etcd -o wide. If most of the database is in use, delete keys, keep less history with spec.etcd.autoCompaction, or increase spec.etcd.quota, with a spec.storage.size of about four times the quota.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#the-database-is-full
  - alert: QuorateVolumeSpaceLow
    expr: max by (namespace, etcd) (quorate_etcd_volume_space_low) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has a volume that would be full before the database reaches its quota.
      runbook: Check the VolumeSpaceLow condition. It has the command that expands the volumes, and the one that deletes the old data of restores if that frees enough.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/etcd/maintenance.md#low-free-space
  - alert: QuorateAlarm
    expr: max by (namespace, etcd) (quorate_etcd_alarms) > 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has raised an alarm and is rejecting writes.
      runbook: Check the Ready condition. For NOSPACE, it lists the largest key prefixes. Delete keys or increase the quota. For CORRUPT, it says why Quorate has not replaced the corrupt member and disarmed the alarm.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#an-alarm-stops-the-writes
  - alert: QuorateCertificateExpiring
    expr: max by (namespace, etcd) (quorate_etcd_expiring_certificates) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has a certificate or a CA that expires soon, or has expired.
      runbook: The Etcd's CertificateExpiring event names the Secret and the date. Renew the certificate, or find out why its issuer has not renewed it.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/etcd/connect.md#renew-your-own-certificates
  - alert: QuorateProtectionSkipped
    expr: >-
      time() - min by (namespace, etcd) (quorate_etcd_override_since_timestamp_seconds{annotation="quorate.dev/skip-protection"}) > 86400
      or time() - min by (namespace, externaletcd) (quorate_externaletcd_override_since_timestamp_seconds) > 86400
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Cluster {{ $labels.namespace }}/{{ $labels.etcd }}{{ $labels.externaletcd }} has an object whose protection has been turned off for more than a day.
      runbook: The status lists each object with quorate.dev/skip-protection, and the command that removes the annotation.
      command: quorate status {{ if $labels.etcd }}etcd/{{ $labels.etcd }}{{ else }}externaletcd/{{ $labels.externaletcd }}{{ end }} -n {{ $labels.namespace }}
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/overrides.md#find-the-overrides-in-force
  - alert: QuorateBlocked
    expr: max by (namespace, etcd) (quorate_etcd_blocked) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} is blocked and cannot reach its desired state.
      runbook: Check status.lastErrors and the Stalled condition. Their messages give the cause and how to resolve it.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/reference/status.md#error-codes
  - alert: QuorateRuleViolated
    expr: max by (namespace, rule) (quorate_admission_violations{action!="Audit"}) > 0
    for: 60m
    labels: {severity: warning}
    annotations:
      summary: Objects in namespace {{ $labels.namespace }} violate AdmissionRule {{ $labels.rule }}.
      runbook: The rule's status.violations names the objects, and their RulesViolated condition says what to change.
      command: kubectl describe admissionrule {{ $labels.rule }}
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/rules.md#find-the-objects-that-violate-a-rule
  - alert: QuorateNoBackup
    expr: max by (namespace, etcd) (quorate_etcd_quorate) unless max by (namespace, etcd) (quorate_etcdbackup_info)
    for: 60m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has no backup, so its data cannot be restored.
      runbook: Create an EtcdBackup for the Etcd. If its data is disposable, silence this alert for it.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/schedule.md#back-up-an-etcd
  - alert: QuorateBackupFailing
    expr: max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) (quorate_etcdbackup_failing or quorate_talosetcdbackup_failing or quorate_externaletcdbackup_failing) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: Backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} is failing.
      runbook: Check the backup's Ready condition, fix the cluster, the object store or the credentials that it names, and run quorate backup now. For quorate backup run, read its log, and send it SIGUSR1.
      command: &backup >-
        {{ if eq $labels.namespace "backup.run" }}journalctl --unit quorate-backup # or, for a static pod: tail /var/log/pods/*_quorate-backup-*/backup/*.log{{ else }}kubectl describe {{ with $labels.etcdbackup }}etcdbackup {{ . }}{{ end }}{{ with $labels.talosetcdbackup }}talosetcdbackup {{ . }}{{ end }}{{ with $labels.externaletcdbackup }}externaletcdbackup {{ . }}{{ end }} -n {{ $labels.namespace }}{{ end }}
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#backups-fail
  - alert: QuorateBackupLate
    expr: time() - max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) (quorate_etcdbackup_due_timestamp_seconds or quorate_talosetcdbackup_due_timestamp_seconds or quorate_externaletcdbackup_due_timestamp_seconds) > 3600
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} is more than an hour behind its schedule.
      runbook: Check the backup's Ready and Reconciling conditions. A paused restore, a slow object store or a lost quorum delays snapshots.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#backups-fail
  - alert: QuorateRecordingBehind
    expr: max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) (quorate_etcdbackup_recording_lag_seconds - 2 * quorate_etcdbackup_recording_interval_seconds or quorate_talosetcdbackup_recording_lag_seconds - 2 * quorate_talosetcdbackup_recording_interval_seconds or quorate_externaletcdbackup_recording_lag_seconds - 2 * quorate_externaletcdbackup_recording_interval_seconds) > 120
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: Continuous backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} is behind, so a restore would lose more than its interval.
      runbook: Check the backup's Recording condition. Its message gives the cause and how to resolve it.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#backups-fail
  # A new manager pod counts a gap before its first scrape, and increase() misses a series that starts above zero.
  - alert: QuorateRecordingGap
    expr: sum by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) ((last_over_time({__name__=~"quorate_.*backup_recording_gaps_total"}[1h]) > 0 unless last_over_time({__name__=~"quorate_.*backup_recording_gaps_total"}[1h]) == last_over_time({__name__=~"quorate_.*backup_recording_gaps_total"}[1d] offset 1h)) or increase(quorate_etcdbackup_recording_gaps_total[1h]) or increase(quorate_talosetcdbackup_recording_gaps_total[1h]) or increase(quorate_externaletcdbackup_recording_gaps_total[1h])) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: Continuous backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} has a gap, to which no restore can return.
      runbook: Run quorate backup list to see what can be restored. The backup's RecordingGap and ChangesDamaged events give the cause, if known. Quorate takes a new snapshot by itself. A restarted manager may report a gap again.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/continuous.md#gaps
  - alert: QuorateMergeFailed
    expr: max by (namespace, etcdbackup) (quorate_etcdbackup_merge_failed) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: Backup {{ $labels.namespace }}/{{ $labels.etcdbackup }} cannot merge the two parts of a safety snapshot, so undoing that restore may fail.
      runbook: Check the backup's MergeFailed condition. Its message gives the cause. Quorate keeps both parts and retries, so do not delete them.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/reference/restores.md#safety-snapshots
  - alert: QuorateRestoreNotReady
    expr: max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) (quorate_etcdbackup_restore_not_ready or quorate_talosetcdbackup_restore_not_ready or quorate_externaletcdbackup_restore_not_ready) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: The store of backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} lacks something that a restore needs, or could not be checked.
      runbook: Check the backup's RestoreReady condition. Its message gives the cause and how to resolve it.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/stores.md#check-that-a-restore-would-work
  - alert: QuorateRetentionFailed
    expr: max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) (quorate_etcdbackup_retention_failed or quorate_talosetcdbackup_retention_failed or quorate_externaletcdbackup_retention_failed) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: Backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} takes snapshots, but its retention does not work.
      runbook: Check the backup's RetentionFailed condition. If the bucket is meant to refuse deletions, set spec.lifecycleExpirationDays (--lifecycle-expiration-days).
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/retention.md#leave-expiry-to-a-lifecycle-rule
  - alert: QuorateSnapshotsExpiring
    expr: max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) (quorate_etcdbackup_snapshots_expiring or quorate_talosetcdbackup_snapshots_expiring or quorate_externaletcdbackup_snapshots_expiring) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: A lifecycle rule will soon delete snapshots of backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} that no newer one replaces.
      runbook: The backup's SnapshotsExpiring condition names the snapshots and the date. Copy them elsewhere, or wake a hibernated Etcd for a new snapshot.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/retention.md#what-the-rule-deletes
  - alert: QuorateSnapshotsUnverified
    expr: max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) (quorate_etcdbackup_unproved_snapshots or quorate_talosetcdbackup_unproved_snapshots or quorate_externaletcdbackup_unproved_snapshots) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The store of backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} has snapshots that are unsigned or were modified.
      runbook: The backup's SnapshotsUnproved condition names the snapshots, which Quorate neither lists nor restores. If the backup's key has changed, put the old key back. Otherwise, find out who else writes to the bucket.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/encryption.md#encryption-and-signatures
  - alert: QuorateSnapshotsVanished
    expr: sum by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) ((last_over_time({__name__=~"quorate_.*backup_vanished_snapshots_total"}[1h]) > 0 unless last_over_time({__name__=~"quorate_.*backup_vanished_snapshots_total"}[1h]) == last_over_time({__name__=~"quorate_.*backup_vanished_snapshots_total"}[1d] offset 1h)) or increase(quorate_etcdbackup_vanished_snapshots_total[1h]) or increase(quorate_talosetcdbackup_vanished_snapshots_total[1h]) or increase(quorate_externaletcdbackup_vanished_snapshots_total[1h])) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: Snapshots of backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }} have disappeared, and Quorate did not delete them.
      runbook: The backup's events name the snapshots. Check the bucket's lifecycle rules and its access log, and run quorate backup now.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/encryption.md#encryption-and-signatures
  - alert: QuorateConcurrentHistory
    expr: max by (namespace, etcdbackup, talosetcdbackup, externaletcdbackup) ({__name__=~"quorate_.*backup_concurrent_history"}) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Another cluster writes into the prefix of backup {{ $labels.namespace }}/{{ $labels.etcdbackup }}{{ $labels.talosetcdbackup }}{{ $labels.externaletcdbackup }}.
      runbook: The backup's ConcurrentHistory condition names a snapshot of that cluster, which may be a restored copy. Stop the copy's backup.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/timelines.md#a-restored-copy
  - alert: QuorateBackupCommandDown
    expr: >-
      max by (namespace, externaletcdbackup) (last_over_time(quorate_externaletcdbackup_failing{namespace="backup.run"}[1d]))
      unless max by (namespace, externaletcdbackup) (quorate_externaletcdbackup_failing)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Prometheus no longer scrapes the command that runs backup {{ $labels.externaletcdbackup }}.
      runbook: Check the node, and the log of its unit or static pod. The alert ends after a day, even if the command is still down.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/command.md#metrics-and-alerts
  # A command that dies before the end of its first cycle is scraped, but reports no failure.
  - alert: QuorateBackupCommandRestarting
    expr: >-
      max by (namespace, externaletcdbackup) (last_over_time(quorate_externaletcdbackup_failing{namespace="backup.run"}[1h])
      and on (job, instance) changes(process_start_time_seconds[1h]) > 3)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The command that runs backup {{ $labels.externaletcdbackup }} has restarted more than three times in an hour.
      runbook: Check the log of its unit or static pod, and whether it runs out of memory during a snapshot.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/backup/command.md#metrics-and-alerts
  - alert: QuorateExternalCertificateExpiring
    expr: max by (namespace, externaletcdbackup) (quorate_externaletcdbackup_certificate_expiring) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The client certificate or the CA of backup {{ $labels.namespace }}/{{ $labels.externaletcdbackup }} expires soon, or has expired.
      runbook: The backup's CertificateExpiring condition names the Secret or the flag, and the date. Put a renewed certificate into that Secret or file, or backups stop on that date.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#a-backup-fails
  - alert: QuorateExternalClusterReplaced
    expr: max by (namespace, externaletcdbackup) (quorate_externaletcdbackup_cluster_replaced) == 1
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: The cluster of backup {{ $labels.namespace }}/{{ $labels.externaletcdbackup }} was restored, emptied or replaced in the last 24 hours.
      runbook: If that was intended, no action is needed. Otherwise, quorate backup list prints the command that saves the earlier data to a file.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#a-backup-fails
  - alert: QuorateExternalEndpointsOutdated
    expr: max by (namespace, externaletcdbackup) (quorate_externaletcdbackup_endpoints_outdated) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: The endpoints of backup {{ $labels.namespace }}/{{ $labels.externaletcdbackup }} name no member of its cluster, or also another cluster.
      runbook: Set spec.endpoints (--endpoints) to the URLs in the backup's EndpointsOutdated condition.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#a-backup-fails
  - alert: QuorateRestoreMarkerUnverified
    expr: max by (namespace, talosetcdbackup) (quorate_talosetcdbackup_unproved_markers) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: The store of backup {{ $labels.namespace }}/{{ $labels.talosetcdbackup }} has a restore marker that may be forged.
      runbook: Check the backup's MarkerUnproved event. Restores and member removals wait until you delete or adopt the marker. Find out who wrote it.
      command: *backup
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/restore/talos.md#adopt-an-unsigned-marker
  - alert: QuorateExternalNoQuorum
    expr: max by (namespace, externaletcd) (quorate_externaletcd_quorate) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: ExternalEtcd {{ $labels.namespace }}/{{ $labels.externaletcd }} has lost quorum and cannot accept writes.
      runbook: Follow the steps in the status to bring back the StatefulSet's pods. Quorate does not repair this cluster. Do not delete a PVC unless the status says that it is safe.
      command: &externaletcd quorate status externaletcd/{{ $labels.externaletcd }} -n {{ $labels.namespace }}
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/external.md#restart-or-restore-a-broken-cluster
  - alert: QuorateExternalNotProtected
    expr: max by (namespace, externaletcd) (quorate_externaletcd_protected) == 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: ExternalEtcd {{ $labels.namespace }}/{{ $labels.externaletcd }} is not protected from requests that would lose its quorum.
      runbook: Check the Protected condition. It says whether the StatefulSet is missing or cannot be protected, or the webhook is not asked.
      command: *externaletcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/external.md#start-the-protection
  - alert: QuorateExternalPodsCounted
    expr: max by (namespace, externaletcd) (quorate_externaletcd_members_known) == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Quorate gets no member list from ExternalEtcd {{ $labels.namespace }}/{{ $labels.externaletcd }}, so the gate only counts ready pods.
      runbook: The status says whether the credentials, a certificate or a NetworkPolicy keeps the manager out. Until that is fixed, Quorate does not notice a dead member behind a ready pod, or a lost quorum. The volumes stay protected.
      command: *externaletcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/external.md#start-the-protection
  - alert: QuorateExternalSplit
    expr: max by (namespace, externaletcd) (quorate_externaletcd_split) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: The pods of ExternalEtcd {{ $labels.namespace }}/{{ $labels.externaletcd }} have different data, so clients may read from or write to the wrong cluster.
      runbook: The ClusterSplit condition names each side with its revision. Decide which side has the data to keep, and follow the steps in the status. No volume can be deleted without an override.
      command: *externaletcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/external.md#restart-or-restore-a-broken-cluster
  - alert: QuorateExternalMemberUnhealthy
    # Some charts remove a member as it stops, which leaves no unhealthy member. A cluster of one or two has never had a margin.
    expr: >-
      max by (namespace, externaletcd) (quorate_externaletcd_unhealthy_members) > 0
      or max by (namespace, externaletcd) (quorate_externaletcd_quorum_margin) == 0
      and max by (namespace, externaletcd) (max_over_time(quorate_externaletcd_quorum_margin[1d])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: ExternalEtcd {{ $labels.namespace }}/{{ $labels.externaletcd }} has an unhealthy member, or can no longer tolerate a failure.
      runbook: The status names the pods, the cause and the steps. Restarts and node drains wait if they would lose the quorum.
      command: *externaletcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/gate/external.md#what-is-refused
  - alert: QuorateTalosNoQuorum
    expr: max by (namespace, taloscluster) (quorate_taloscluster_quorate) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: The etcd of TalosCluster {{ $labels.namespace }}/{{ $labels.taloscluster }} has lost quorum or is unreachable.
      runbook: Run talosctl etcd status against each control plane node, which works without the Kubernetes API, and bring back the nodes that fail. If their disks are lost, use quorate restore talos-offline.
      command: &talos kubectl describe taloscluster {{ $labels.taloscluster }} -n {{ $labels.namespace }}
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#a-taloscluster-or-talosmachine-is-not-ready
  - alert: QuorateTalosAlarm
    expr: max by (namespace, taloscluster) (quorate_taloscluster_alarms) > 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: The etcd of TalosCluster {{ $labels.namespace }}/{{ $labels.taloscluster }} has raised an alarm and is rejecting writes.
      runbook: Check the Ready condition of the TalosCluster. It names the alarm, and says how to clear it.
      command: *talos
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#a-taloscluster-or-talosmachine-is-not-ready
  - alert: QuorateTalosWrongVoters
    expr: max by (namespace, taloscluster) (quorate_taloscluster_wrong_voters_members) > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: An etcd member of TalosCluster {{ $labels.namespace }}/{{ $labels.taloscluster }} has the wrong voters, and may lose acknowledged writes.
      runbook: Do not reboot a control plane node. Check the WrongVoters condition of the TalosMachines, which says how to replace the member.
      command: *talos
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#a-member-has-the-wrong-voters
  - alert: QuorateNoLeader
    expr: max by (namespace) (quorate_manager_leader) == 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: No Quorate manager holds the leader lease, so its backups and repairs have stopped, and their alerts cannot fire.
      runbook: Check that the Kubernetes API works and that the manager pods can reach it. Their logs say why the controllers have stopped.
      command: quorate doctor
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/operate/monitoring.md#while-the-kubernetes-api-is-down
  - alert: QuorateSlowDisk
    expr: histogram_quantile(0.99, sum by (namespace, etcd, pod, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{etcd!=""}[5m]))) > 0.25
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Member {{ $labels.namespace }}/{{ $labels.pod }} needs {{ $value | humanizeDuration }} for the slowest 1% of its log writes.
      runbook: Move the Etcd to a faster StorageClass, or move other disk load off the node. Until then, raising heartbeat-interval and election-timeout in spec.etcd.options avoids elections.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/etcd/options.md#supported-options
  - alert: QuorateFrequentElections
    expr: max by (namespace, etcd) (increase(etcd_server_leader_changes_seen_total{etcd!=""}[15m])) > 4
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Etcd {{ $labels.namespace }}/{{ $labels.etcd }} has changed its leader more than four times in 15 minutes.
      runbook: Check the members' disk latency, their CPU limits and the network between their nodes. If the latency is expected, raise heartbeat-interval and election-timeout in spec.etcd.options.
      command: *etcd
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/etcd/options.md#supported-options
  - alert: QuorateManagerDown
    expr: absent(quorate_rule_drift)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: Prometheus is not scraping any Quorate manager, so the alerts about quorum and backups cannot fire.
      runbook: Run quorate doctor and check the manager pods. While the manager is down, etcd clusters keep running, but they are not repaired or backed up.
      command: quorate doctor
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#quorate-itself-is-down
  - alert: QuorateWebhookDown
    expr: absent(quorate_certificate_expiry_timestamp_seconds{certificate="serving"})
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: Prometheus is not scraping any Quorate webhook that has a serving certificate.
      runbook: Run quorate doctor and check the webhook pods. While the webhook is down, etcd clusters keep running, but changes to them are rejected.
      command: quorate doctor
      runbook_url: https://github.com/quorate/quorate/blob/main/docs/troubleshooting.md#the-webhook-is-down-and-refuses-my-change
