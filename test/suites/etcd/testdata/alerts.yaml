# A test for promtool. Each series is healthy for ten minutes, then unhealthy until minute 100.
rule_files: [../../../../manifests/chart/files/alerts.yaml]
evaluation_interval: 1m
tests:
# ExternalEtcds: one member is unhealthy, one was removed, one cluster is down, and one has always had a single member.
- interval: 1m
  input_series:
  - {series: 'quorate_externaletcd_unhealthy_members{namespace="shop", externaletcd="five"}', values: 0x9 1x29 0x10}
  - {series: 'quorate_externaletcd_quorum_margin{namespace="shop", externaletcd="five"}', values: 2x9 1x29 2x10}
  - {series: 'quorate_externaletcd_quorum_margin{namespace="shop", externaletcd="shrunk"}', values: 1x9 0x29 1x10}
  - {series: 'quorate_externaletcd_quorum_margin{namespace="shop", externaletcd="single"}', values: 0x50}
  - {series: 'quorate_externaletcd_quorate{namespace="shop", externaletcd="down"}', values: 1x9 0x29 1x10}
  - {series: 'quorate_externaletcd_protected{namespace="shop", externaletcd="down"}', values: 1x9 0x29 1x10}
  promql_expr_test:
  - {expr: 'ALERTS{namespace="shop"}', eval_time: 9m, exp_samples: []}
  - expr: count by (alertname, externaletcd) (ALERTS{alertstate="firing", namespace="shop"})
    eval_time: 30m
    exp_samples:
    - {labels: '{alertname="QuorateExternalMemberUnhealthy", externaletcd="five"}', value: 1}
    - {labels: '{alertname="QuorateExternalMemberUnhealthy", externaletcd="shrunk"}', value: 1}
    - {labels: '{alertname="QuorateExternalNoQuorum", externaletcd="down"}', value: 1}
    - {labels: '{alertname="QuorateExternalNotProtected", externaletcd="down"}', value: 1}
  - {expr: 'ALERTS{namespace="shop"}', eval_time: 45m, exp_samples: []}
- interval: 1m
  input_series:
  - {series: quorate_rule_drift, values: 0x120}
  - {series: 'quorate_certificate_expiry_timestamp_seconds{certificate="serving"}', values: 1x120}
  - {series: 'quorate_etcdbackup_unproved_snapshots{namespace="shop", etcdbackup="hourly"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcdbackup_vanished_snapshots_total{namespace="shop", etcdbackup="hourly"}', values: 0x19 2x100}
  - {series: 'quorate_etcdbackup_recording_gaps_total{namespace="shop", etcdbackup="hourly"}', values: 0x19 1x100}
  - {series: 'quorate_talosetcdbackup_recording_lag_seconds{namespace="factory", talosetcdbackup="hourly"}', values: 600x9 1400x89 600x20}
  - {series: 'quorate_talosetcdbackup_recording_interval_seconds{namespace="factory", talosetcdbackup="hourly"}', values: 600x120}
  - {series: 'quorate_talosetcdbackup_unproved_markers{namespace="factory", talosetcdbackup="hourly"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcd_volume_space_low{namespace="shop", etcd="orders"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcd_data_disputed{namespace="shop", etcd="orders"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcd_data_overwritten{namespace="shop", etcd="orders"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcdbackup_restore_not_ready{namespace="shop", etcdbackup="hourly"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcdbackup_retention_failed{namespace="shop", etcdbackup="hourly"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcdbackup_snapshots_expiring{namespace="shop", etcdbackup="hourly"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_etcdbackup_merge_failed{namespace="shop", etcdbackup="hourly"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_taloscluster_quorate{namespace="factory", taloscluster="quay"}', values: 1x9 0x89 1x20}
  - {series: 'quorate_taloscluster_wrong_voters_members{namespace="factory", taloscluster="quay"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_taloscluster_alarms{namespace="factory", taloscluster="quay"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_talosetcdbackup_due_timestamp_seconds{namespace="factory", talosetcdbackup="hourly"}', values: 600x99 7800x20}
  - {series: 'quorate_etcdbackup_due_timestamp_seconds{namespace="shop", etcdbackup="hourly"}', values: 600x99 7800x20}
  - {series: 'etcd_server_leader_changes_seen_total{namespace="shop", etcd="orders"}', values: 0x9 1+1x80 81x30}
  - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="shop", etcd="orders", pod="orders-0", le="0.1"}', values: 0+10x9 90x89 100+10x20}
  - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="shop", etcd="orders", pod="orders-0", le="1"}', values: 0+10x120}
  - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="shop", etcd="orders", pod="orders-0", le="+Inf"}', values: 0+10x120}
  promql_expr_test:
  - {expr: ALERTS, eval_time: 9m, exp_samples: []}
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 60m
    exp_samples:
    - {labels: '{alertname="QuorateTalosNoQuorum"}', value: 1}
    - {labels: '{alertname="QuorateTalosAlarm"}', value: 1}
    - {labels: '{alertname="QuorateTalosWrongVoters"}', value: 1}
    - {labels: '{alertname="QuorateRestoreNotReady"}', value: 1}
    - {labels: '{alertname="QuorateRetentionFailed"}', value: 1}
    - {labels: '{alertname="QuorateSnapshotsExpiring"}', value: 1}
    - {labels: '{alertname="QuorateSlowDisk"}', value: 1}
    - {labels: '{alertname="QuorateVolumeSpaceLow"}', value: 1}
    - {labels: '{alertname="QuorateDataDisputed"}', value: 1}
    - {labels: '{alertname="QuorateDataOverwritten"}', value: 1}
    - {labels: '{alertname="QuorateMergeFailed"}', value: 1}
    - {labels: '{alertname="QuorateFrequentElections"}', value: 1}
    - {labels: '{alertname="QuorateSnapshotsUnverified"}', value: 1}
    - {labels: '{alertname="QuorateSnapshotsVanished"}', value: 1}
    - {labels: '{alertname="QuorateRecordingBehind"}', value: 1}
    - {labels: '{alertname="QuorateRecordingGap"}', value: 1}
    - {labels: '{alertname="QuorateRestoreMarkerUnverified"}', value: 1}
  - expr: count(ALERTS{alertstate="firing", alertname="QuorateBackupLate"})
    eval_time: 80m
    exp_samples: [{labels: '{}', value: 2}]
  - {expr: ALERTS, eval_time: 110m, exp_samples: []}
# The alerts of a lost quorum give the Etcd's own command, if it has one.
- interval: 1m
  input_series:
  - {series: 'quorate_etcd_quorate{namespace="shop", etcd="orders"}', values: 0x10}
  - {series: 'quorate_etcd_quorate{namespace="bank", etcd="orders"}', values: 0x10}
  - {series: 'quorate_etcd_needs_recovery{namespace="shop", etcd="orders"}', values: 1x10}
  - series: 'quorate_etcd_recovery_info{namespace="shop", etcd="orders", command="quorate restore etcd orders -n shop --recover-quorum --without orders-1 --override --follow"}'
    values: 1x10
  alert_rule_test:
  - alertname: QuorateNoQuorum
    eval_time: 3m
    exp_alerts:
    - exp_labels: {namespace: bank, etcd: orders, severity: critical}
      exp_annotations:
        summary: Etcd bank/orders has lost quorum and cannot accept writes.
        command: kubectl describe etcd orders -n bank
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#the-quorum-is-lost
        runbook: >-
          Run kubectl describe etcd orders -n bank and check the Quorate condition. Bring back or move the pods that it names, which loses nothing. Do not delete any PVC.
    - exp_labels: {namespace: shop, etcd: orders, severity: critical}
      exp_annotations:
        summary: Etcd shop/orders has lost quorum and cannot accept writes.
        command: kubectl describe etcd orders -n shop
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#the-quorum-is-lost
        runbook: >-
          Run kubectl describe etcd orders -n shop and check the Quorate condition. Bring back or move the pods that it names, which loses nothing. Do not delete any PVC.
          Only if those members cannot return, make sure that lost nodes are powered off, and run this command, which shows its plan first:
          quorate restore etcd orders -n shop --recover-quorum --without orders-1 --override --follow
  - alertname: QuorateNeedsRecovery
    eval_time: 3m
    exp_alerts:
    - exp_labels: {namespace: shop, etcd: orders, severity: critical}
      exp_annotations:
        summary: Etcd shop/orders has lost too many volumes to regain quorum.
        command: kubectl describe etcd orders -n shop
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#the-quorum-is-lost
        runbook: >-
          Run kubectl describe etcd orders -n shop and do what the Ready condition asks for first. Then run this command, which shows its plan first:
          quorate restore etcd orders -n shop --recover-quorum --without orders-1 --override --follow
# An ExternalEtcdBackup has the nine alerts of every backup, and three of its own.
- interval: 1m
  input_series:
  - {series: 'quorate_externaletcdbackup_failing{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_restore_not_ready{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_retention_failed{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_snapshots_expiring{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_unproved_snapshots{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_certificate_expiring{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_cluster_replaced{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_endpoints_outdated{namespace="ops", externaletcdbackup="plane"}', values: 0x9 1x89 0x20}
  - {series: 'quorate_externaletcdbackup_vanished_snapshots_total{namespace="ops", externaletcdbackup="plane"}', values: 0x29 1x90}
  - {series: 'quorate_externaletcdbackup_recording_gaps_total{namespace="ops", externaletcdbackup="plane"}', values: 0x29 1x90}
  - {series: 'quorate_externaletcdbackup_recording_lag_seconds{namespace="ops", externaletcdbackup="plane"}', values: 600x9 1400x89 600x20}
  - {series: 'quorate_externaletcdbackup_recording_interval_seconds{namespace="ops", externaletcdbackup="plane"}', values: 600x120}
  - {series: 'quorate_externaletcdbackup_due_timestamp_seconds{namespace="ops", externaletcdbackup="plane"}', values: 600x99 7800x20}
  promql_expr_test:
  - {expr: 'ALERTS{namespace="ops"}', eval_time: 9m, exp_samples: []}
  - expr: count(ALERTS{alertstate="firing", externaletcdbackup="plane"})
    eval_time: 80m
    exp_samples: [{labels: '{}', value: 12}]
  - {expr: 'ALERTS{namespace="ops"}', eval_time: 110m, exp_samples: []}
  alert_rule_test:
  - alertname: QuorateBackupFailing
    eval_time: 80m
    exp_alerts:
    - exp_labels: {namespace: ops, externaletcdbackup: plane, severity: warning}
      exp_annotations:
        summary: Backup ops/plane is failing.
        command: kubectl describe externaletcdbackup plane -n ops
        runbook_url: https://github.com/quorate/quorate/blob/main/docs/emergency.md#backups-fail
        runbook: Check the backup's Ready condition, fix the cluster, the object store or the credentials that it names, and run quorate backup now. For quorate backup run, read its log, and send it SIGUSR1.
# A new manager pod finds losses before its first scrape, so its counters never rise. Old losses stay quiet after missed scrapes.
- interval: 1m
  input_series:
  - {series: 'quorate_etcdbackup_recording_gaps_total{namespace="new", etcdbackup="hourly"}', values: _x10 1x70 _x20 1x100}
  - {series: 'quorate_talosetcdbackup_recording_gaps_total{namespace="new", talosetcdbackup="hourly"}', values: _x10 1x190}
  - {series: 'quorate_externaletcdbackup_vanished_snapshots_total{namespace="new", externaletcdbackup="plane"}', values: _x10 2x190}
  - {series: 'quorate_etcdbackup_vanished_snapshots_total{namespace="new", etcdbackup="hourly"}', values: _x10 0x190}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing", namespace="new"})
    eval_time: 15m
    exp_samples:
    - {labels: '{alertname="QuorateRecordingGap"}', value: 2}
    - {labels: '{alertname="QuorateSnapshotsVanished"}', value: 1}
  - {expr: 'ALERTS{namespace="new"}', eval_time: 75m, exp_samples: []}
  - {expr: 'ALERTS{namespace="new"}', eval_time: 155m, exp_samples: []}
# Neither a long absence of the manager nor its early end hides a gap.
- interval: 1m
  input_series:
  - {series: 'quorate_etcdbackup_recording_gaps_total{namespace="restarts", etcdbackup="returned"}', values: 0x9 _x110 1x100}
  - {series: 'quorate_etcdbackup_recording_gaps_total{namespace="restarts", etcdbackup="reset"}', values: _x118 0 0 1 0x100}
  - {series: 'quorate_etcdbackup_recording_gaps_total{namespace="restarts", etcdbackup="replaced"}', values: _x120 1 stale}
  promql_expr_test:
  - expr: count(ALERTS{alertstate="firing", namespace="restarts"})
    eval_time: 150m
    exp_samples: [{labels: '{}', value: 3}]
  - {expr: 'ALERTS{namespace="restarts"}', eval_time: 185m, exp_samples: []}
# A failover is quiet, and an outage of the API is not. One of two commands stops, and the other finds a copy.
- interval: 1m
  input_series:
  - {series: 'quorate_manager_leader{namespace="quorate-system", pod="a"}', values: 1 1 0x30}
  - {series: 'quorate_manager_leader{namespace="quorate-system", pod="b"}', values: 0 0 0 1x6 0x9 1x10}
  - {series: 'quorate_externaletcdbackup_failing{namespace="backup.run", externaletcdbackup="node-1"}', values: 0x9 stale _x9 0x10}
  - {series: 'quorate_externaletcdbackup_failing{namespace="backup.run", externaletcdbackup="node-2"}', values: 0x30}
  - {series: 'quorate_externaletcdbackup_failing{namespace="ops", externaletcdbackup="deleted"}', values: 0x9 stale}
  - {series: 'quorate_externaletcdbackup_concurrent_history{namespace="backup.run", externaletcdbackup="node-2"}', values: 0x9 1x9 0x10}
  promql_expr_test:
  - {expr: 'ALERTS{namespace!=""}', eval_time: 9m, exp_samples: []}
  - expr: count by (alertname) (ALERTS{alertstate="firing", namespace!=""})
    eval_time: 15m
    exp_samples:
    - {labels: '{alertname="QuorateNoLeader"}', value: 1}
    - {labels: '{alertname="QuorateBackupCommandDown"}', value: 1}
    - {labels: '{alertname="QuorateConcurrentHistory"}', value: 1}
  - {expr: 'ALERTS{namespace!=""}', eval_time: 25m, exp_samples: []}
# One command dies every minute, and the other is restarted once.
- interval: 1m
  input_series:
  - {series: 'quorate_externaletcdbackup_failing{namespace="backup.run", externaletcdbackup="node-1", instance="a"}', values: 0x30}
  - {series: 'quorate_externaletcdbackup_failing{namespace="backup.run", externaletcdbackup="node-2", instance="b"}', values: 0x30}
  - {series: 'process_start_time_seconds{instance="a"}', values: 0+60x30}
  - {series: 'process_start_time_seconds{instance="b"}', values: 0 60x29}
  promql_expr_test:
  - expr: count by (alertname, externaletcdbackup) (ALERTS{alertstate="firing", namespace!=""})
    eval_time: 15m
    exp_samples: [{labels: '{alertname="QuorateBackupCommandRestarting", externaletcdbackup="node-1"}', value: 1}]
# Only skip-protection raises an alert, after a day and until it is removed.
- interval: 1m
  input_series:
  - {series: 'quorate_etcd_override_since_timestamp_seconds{namespace="shop", etcd="orders", annotation="quorate.dev/skip-protection"}', values: -84600x60 stale}
  - {series: 'quorate_etcd_override_since_timestamp_seconds{namespace="shop", etcd="carts", annotation="quorate.dev/skip-restart-check"}', values: -84600x70}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="QuorateProtectionSkipped"}', eval_time: 29m, exp_samples: []}
  - expr: count by (etcd) (ALERTS{alertname="QuorateProtectionSkipped", alertstate="firing"})
    eval_time: 40m
    exp_samples: [{labels: '{etcd="orders"}', value: 1}]
  - {expr: 'ALERTS{alertname="QuorateProtectionSkipped"}', eval_time: 62m, exp_samples: []}
# The alert covers an ExternalEtcd too, and its texts name either kind.
- interval: 1m
  input_series:
  - {series: 'quorate_etcd_override_since_timestamp_seconds{namespace="shop", etcd="orders", annotation="quorate.dev/skip-protection"}', values: -84600x60}
  - {series: 'quorate_externaletcd_override_since_timestamp_seconds{namespace="shop", externaletcd="milvus"}', values: -84600x60 stale}
  alert_rule_test:
  - {alertname: QuorateProtectionSkipped, eval_time: 29m, exp_alerts: []}
  - alertname: QuorateProtectionSkipped
    eval_time: 40m
    exp_alerts:
    - exp_labels: {namespace: shop, etcd: orders, severity: warning}
      exp_annotations:
        summary: Cluster shop/orders has an object whose protection has been turned off for more than a day.
        runbook: &skipped The status lists each object with quorate.dev/skip-protection, and the command that removes the annotation.
        command: quorate status etcd/orders -n shop
        runbook_url: &overrides https://github.com/quorate/quorate/blob/main/docs/gate/overrides.md#find-the-overrides-in-force
    - exp_labels: {namespace: shop, externaletcd: milvus, severity: warning}
      exp_annotations:
        summary: Cluster shop/milvus has an object whose protection has been turned off for more than a day.
        runbook: *skipped
        command: quorate status externaletcd/milvus -n shop
        runbook_url: *overrides
  promql_expr_test:
  - {expr: 'ALERTS{externaletcd="milvus"}', eval_time: 62m, exp_samples: []}
# ExternalEtcds: the manager is kept out of one, and out of another for three minutes. The pods of a third disagree.
- interval: 1m
  input_series:
  - {series: 'quorate_externaletcd_members_known{namespace="shop", externaletcd="blind"}', values: 1x9 0x29 1x10}
  - {series: 'quorate_externaletcd_members_known{namespace="shop", externaletcd="brief"}', values: 1x13 0x2 1x30}
  - {series: 'quorate_externaletcd_split{namespace="shop", externaletcd="split"}', values: 0x9 1x29 0x10}
  promql_expr_test:
  - {expr: 'ALERTS{namespace="shop"}', eval_time: 9m, exp_samples: []}
  - expr: count by (alertname, externaletcd, severity) (ALERTS{alertstate="firing", namespace="shop"})
    eval_time: 16m
    exp_samples:
    - {labels: '{alertname="QuorateExternalPodsCounted", externaletcd="blind", severity="warning"}', value: 1}
    - {labels: '{alertname="QuorateExternalSplit", externaletcd="split", severity="critical"}', value: 1}
  - {expr: 'ALERTS{namespace="shop"}', eval_time: 45m, exp_samples: []}
# An Audit rule raises no alert. Of two Etcds without a backup, one gets a backup in time.
- interval: 1m
  input_series:
  - {series: 'quorate_admission_violations{namespace="shop", rule="baseline", action="Warn"}', values: 2x70 stale}
  - {series: 'quorate_admission_violations{namespace="shop", rule="trial", action="Audit"}', values: 2x80}
  - {series: 'quorate_etcd_quorate{namespace="shop", etcd="orders"}', values: 1x80}
  - {series: 'quorate_etcd_quorate{namespace="shop", etcd="carts"}', values: 1x80}
  - {series: 'quorate_etcdbackup_info{namespace="shop", etcd="orders", etcdbackup="hourly"}', values: _x30 1x50}
  - {series: 'quorate_etcdbackup_info{namespace="shop", etcd="carts", etcdbackup="daily"}', values: _x70 1x10}
  promql_expr_test:
  - expr: count by (alertname, rule, etcd) (ALERTS{alertstate="firing", namespace="shop"})
    eval_time: 65m
    exp_samples:
    - {labels: '{alertname="QuorateRuleViolated", rule="baseline"}', value: 1}
    - {labels: '{alertname="QuorateNoBackup", etcd="carts"}', value: 1}
  - {expr: 'ALERTS{namespace="shop"}', eval_time: 75m, exp_samples: []}
