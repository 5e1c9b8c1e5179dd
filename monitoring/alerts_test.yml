# Run with: promtool test rules alerts_test.yml
rule_files:
  - alerts.yml

evaluation_interval: 1m

tests:
  - name: a healthy cluster is quiet, also while its members are restarted one after another
    interval: 1m
    input_series:
      - { series: 'up{job="etcd", instance="m1"}', values: "1x5 0 1x60" }
      - { series: 'up{job="etcd", instance="m2"}', values: "1x10 0 1x60" }
      - { series: 'up{job="etcd", instance="m3"}', values: "1x15 0 1x60" }
      - { series: 'up{job="a program without members"}', values: "0x60" }
      - { series: 'etcd_server_has_leader{job="etcd", instance="m1"}', values: "1x60" }
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="m1"}', values: "1x5 2x5 3x5 4x50" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="m1"}', values: "0+5000x60" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="m2"}', values: "0+5000x60" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="0.004"}', values: "0+100x60" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="+Inf"}', values: "0+100x60" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="m1"}', values: "1e9x60" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="m1"}', values: "2e9x60" }
      - { series: 'etcd_debugging_server_alarms{job="etcd", instance="m1", alarm_type="NOSPACE"}', values: "0x60" }
      - { series: 'kvorum_archive_lag_seconds{job="etcd", instance="m1"}', values: "2x60" }
      - { series: 'kvorum_requests_refused_total{job="etcd", instance="m1"}', values: "0x8 5000x52" }
      - { series: 'kvorum_cluster_voters{job="etcd", instance="m1"}', values: "3x60" }
      - { series: 'kvorum_cluster_failure_tolerance{job="etcd", instance="m1"}', values: "1x5 -1 0 1x60" }
      - { series: 'kvorum_cluster_paused{job="etcd", instance="m1"}', values: "0 1x30 0x30" }
      - { series: 'up{job="a single kvorum", instance="m1"}', values: "1x60" }
      - { series: 'kvorum_cluster_voters{job="a single kvorum", instance="m1"}', values: "1x60" }
      - { series: 'kvorum_cluster_failure_tolerance{job="a single kvorum", instance="m1"}', values: "0x60" }
      - { series: 'kvorum_disk_free_bytes{job="etcd", instance="m1"}', values: "9e9-1e6x60" }
      - { series: 'kvorum_disk_needed_bytes{job="etcd", instance="m1"}', values: "1.1e9x60" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 1h, exp_samples: [] }

  - name: one pod of five does not exist, and later none does
    interval: 1m
    input_series:
      - { series: 'up{job="default/kvorum", instance="p0"}', values: "1x20 stale" }
      - { series: 'up{job="default/kvorum", instance="p1"}', values: "1x20 stale" }
      - { series: 'up{job="default/kvorum", instance="p2"}', values: "1x20 stale" }
      - { series: 'up{job="default/kvorum", instance="p3"}', values: "1x20 stale" }
      - { series: 'kvorum_cluster_voters{job="default/kvorum", instance="p0"}', values: "5x20 stale" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="KvorumMemberMissing"}', value: 1 }]
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{alertname="KvorumClusterMissing"}', value: 1 }]

  - name: one member of three is down
    interval: 1m
    input_series:
      - { series: 'up{job="kvorum-etcd", instance="m1"}', values: "1x20" }
      - { series: 'up{job="kvorum-etcd", instance="m2"}', values: "1x20" }
      - { series: 'up{job="kvorum-etcd", instance="m3"}', values: "1 0x20" }
    promql_expr_test:
      - expr: sum by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="KvorumMemberDown", instance="m3"}', value: 1 }]

  - name: replicas neither cost nor save the quorum
    interval: 1m
    input_series:
      - { series: 'up{job="kvorum", instance="voter"}', values: "1x9 0x10" }
      - { series: 'up{job="kvorum", instance="r1"}', values: "1 0x8 1x10" }
      - { series: 'up{job="kvorum", instance="r2"}', values: "1 0x8 1x10" }
      - { series: 'etcd_server_is_learner{job="kvorum", instance="r1"}', values: "1 stale" }
      - { series: 'etcd_server_is_learner{job="kvorum", instance="r2"}', values: "1 stale" }
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumMajorityLost"})
        eval_time: 8m
        exp_samples: []
      - expr: count(ALERTS{alertname="KvorumMajorityLost"})
        eval_time: 15m
        exp_samples: [{ labels: "{}", value: 1 }]

  - name: two members of three are down, and the third knows no leader
    interval: 1m
    input_series:
      - { series: 'up{job="kvorum-etcd", instance="m1"}', values: "1x20" }
      - { series: 'up{job="kvorum-etcd", instance="m2"}', values: "0x20" }
      - { series: 'up{job="kvorum-etcd", instance="m3"}', values: "0x20" }
      - { series: 'etcd_server_has_leader{job="kvorum-etcd", instance="m1"}', values: "0x20" }
    promql_expr_test:
      - expr: sum by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="KvorumMajorityLost"}', value: 1 }
          - { labels: '{alertname="KvorumNoLeader"}', value: 1 }

  - name: one disk is full and one fills
    interval: 1m
    input_series:
      - { series: 'up{job="kvorum", instance="m1"}', values: "1x130" }
      - { series: 'up{job="kvorum", instance="m2"}', values: "1x130" }
      - { series: 'up{job="kvorum", instance="m3"}', values: "1x130" }
      - { series: 'kvorum_disk_free_bytes{job="kvorum", instance="m1"}', values: "1e8x130" }
      - { series: 'kvorum_disk_needed_bytes{job="kvorum", instance="m1"}', values: "1e9x130" }
      - { series: 'kvorum_disk_free_bytes{job="kvorum", instance="m2"}', values: "9e9-4e7x130" }
      - { series: 'kvorum_disk_needed_bytes{job="kvorum", instance="m2"}', values: "1e9x130" }
    promql_expr_test:
      - expr: sum by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 125m
        exp_samples:
          - { labels: '{alertname="KvorumDiskFills"}', value: 2 }

  - name: all that is slow, full or behind
    interval: 1m
    input_series:
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="m1"}', values: "0+1x30" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="0.004"}', values: "0+50x30" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="0.512"}', values: "0+100x30" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="+Inf"}', values: "0+100x30" }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="m1", To="2", le="0.0512"}', values: "0x30" }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="m1", To="2", le="0.4096"}', values: "0+9x30" }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="m1", To="2", le="+Inf"}', values: "0+9x30" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="m1"}', values: "0+5000x30" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="m2"}', values: "7x30" }
      - { series: 'etcd_server_proposals_failed_total{job="etcd", instance="m1"}', values: "0+600x30" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="m1"}', values: "1.9e9x30" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="m1"}', values: "2e9x30" }
      - { series: 'etcd_debugging_server_alarms{job="etcd", instance="m1", alarm_type="NOSPACE"}', values: "1x30" }
      - { series: 'etcd_debugging_server_alarms{job="etcd", instance="m2", alarm_type="NOSPACE"}', values: "1x30" }
      - { series: 'process_open_fds{job="etcd", instance="m1"}', values: "900x30" }
      - { series: 'process_max_fds{job="etcd", instance="m1"}', values: "1000x30" }
      - { series: 'kvorum_server_repairs_total{job="etcd", instance="m1"}', values: "1x30" }
      - { series: 'kvorum_server_last_repair_timestamp_seconds{job="etcd", instance="m1"}', values: "60x30" }
    promql_expr_test:
      - expr: sum by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="KvorumAlarm"}', value: 1 }
          - { labels: '{alertname="KvorumDataDamaged"}', value: 1 }
          - { labels: '{alertname="KvorumDatabaseAlmostFull"}', value: 1 }
          - { labels: '{alertname="KvorumDiskSlow"}', value: 1 }
          - { labels: '{alertname="KvorumFileDescriptorsAlmostUsed"}', value: 1 }
          - { labels: '{alertname="KvorumLeaderChangesOften"}', value: 1 }
          - { labels: '{alertname="KvorumMemberBehind"}', value: 1 }
          - { labels: '{alertname="KvorumNetworkSlow"}', value: 1 }
          - { labels: '{alertname="KvorumProposalsFail"}', value: 1 }
    alert_rule_test:
      - alertname: KvorumDatabaseAlmostFull
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: m1 }
            exp_annotations:
              summary: The database of m1 takes 95% of its quota
              description: At 100% the cluster refuses writes. Compact and defragment it, or raise the quota.
              docs: database-space-exceeded
              manual: See "Database space exceeded" in share/doc/kvorum/manual/guide/troubleshooting.md

  - name: a member's own list of problems decides
    interval: 1m
    input_series:
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="low-tolerance"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="paused"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="disk-full"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="disk-slow"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="member-lagging"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="overloaded"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="database-full"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="member-hung"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="hash-mismatch"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="history-conflict"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="open-files"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="certificate-expires"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="archive-behind"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="archive-failing"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="archive-cut-short"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="archive-ahead"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="archive-stopped"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="live-data-large"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="prefix-full"}', values: "3x130" }
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m1", code="flag-differs"}', values: "3x130" }
      # Autopilot is making room on m2, and its disk is worth only a note.
      - { series: 'kvorum_problem_severity{job="kvorum", instance="m2", code="disk-slow"}', values: "1x130" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="kvorum", instance="m2"}', values: "1.9e9x130" }
      - { series: 'etcd_server_quota_backend_bytes{job="kvorum", instance="m2"}', values: "2e9x130" }
    promql_expr_test:
      - expr: count(count by (alertname) (ALERTS{alertstate="firing"} unless ALERTS{instance="m2"}))
        eval_time: 125m
        exp_samples: [{ labels: "{}", value: 20 }]
      - { expr: 'ALERTS{instance="m2"}', eval_time: 125m, exp_samples: [] }
