# Alerts for clusters of Kvorum and etcd. Each job whose name has "kvorum" or "etcd" in it is one cluster.
# `manual` names the section that says what to do, in the manual that is installed with Kvorum. `docs` is that section's anchor.
groups:
  # What only Prometheus can see: missing targets, rates and trends.
  - name: kvorum
    rules:
      - alert: KvorumMemberDown
        expr: up{job=~".*(kvorum|etcd).*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          description: "The cluster {{ $labels.job }} keeps working as long as a quorum of voters is up."
          docs: a-member-does-not-answer
          manual: See "A member does not answer" in share/doc/kvorum/manual/guide/troubleshooting.md

      # A pod that does not exist is not a scrape target, so KvorumMemberDown never fires for it.
      - alert: KvorumMemberMissing
        expr: max by (job) (kvorum_cluster_voters) > count by (job) (up)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} voters, but Prometheus has fewer targets"
          description: "A pod is missing or Pending, or a member is missing from the scrape configuration."
          docs: a-member-does-not-answer
          manual: See "A member does not answer" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumClusterMissing
        expr: count by (job) (last_over_time(kvorum_cluster_voters[6h])) unless count by (job) (up)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus has lost all targets of {{ $labels.job }}"
          description: "All pods of the cluster are missing or Pending. If you removed the cluster, this alert resolves after six hours."
          docs: there-is-no-leader
          manual: See "There is no leader" in share/doc/kvorum/manual/guide/troubleshooting.md

      # Learners, standbys and replicas do not count. A member that sees a quorum knows better than Prometheus.
      - alert: KvorumMajorityLost
        expr: >
          sum by (job) (up{job=~".*(kvorum|etcd).*"} unless on (job, instance) last_over_time(etcd_server_is_learner[1d]) == 1)
          <= count by (job) (up unless on (job, instance) last_over_time(etcd_server_is_learner[1d]) == 1) / 2
          unless on (job) kvorum_cluster_failure_tolerance >= 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Only {{ $value }} voters of {{ $labels.job }} are reachable"
          description: "At least half of the voters are down. Without quorum, writes fail. Restart the failed members."
          docs: there-is-no-leader
          manual: See "There is no leader" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: "Writes through this member fail. Either the member is partitioned from the others, or the cluster has lost quorum."
          docs: there-is-no-leader
          manual: See "There is no leader" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumDiskFills
        expr: >
          predict_linear(kvorum_disk_free_bytes[1h], 4 * 3600) < 0 and kvorum_disk_free_bytes < 10 * kvorum_disk_needed_bytes
          or (kvorum_disk_free_bytes < kvorum_disk_needed_bytes unless on (job, instance) kvorum_problem_severity)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full, or will be within four hours"
          description: "A member needs room for a second copy of its database, and stops when its disk is full."
          docs: the-disk-fills
          manual: See "The disk fills" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumLeaderChangesOften
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total[15m])) > 4
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} changed its leader {{ $value | humanize }} times in 15 minutes"
          description: "Each change stops writes for about a second. Check for a slow disk, network or machine."
          docs: the-leader-changes-often
          manual: See "The leader changes often" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumNetworkSlow
        expr: >
          histogram_quantile(0.99,
            sum by (job, instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket[5m]))) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a round-trip time of {{ $value | humanizeDuration }} to member {{ $labels.To }}"
          description: "The heartbeat interval must be longer than the round-trip time between members."
          docs: the-leader-changes-often
          manual: See "The leader changes often" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumProposalsFail
        expr: rate(etcd_server_proposals_failed_total[5m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} writes per second fail on {{ $labels.instance }}"
          description: "The writes time out, or the cluster loses its leader before they are committed."
          docs: the-leader-changes-often
          manual: See "The leader changes often" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumAlarm
        expr: max by (job, alarm_type) (etcd_debugging_server_alarms) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has raised the alarm {{ $labels.alarm_type }}"
          description: "The cluster refuses writes until you fix the cause and disarm the alarm."
          docs: an-alarm-is-raised
          manual: See "An alarm is raised" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumDataDamaged
        expr: >
          time() - kvorum_server_last_repair_timestamp_seconds < 3600 and kvorum_server_repairs_total > 0
          or ((kvorum_server_hash_disputed > 0 or kvorum_server_awaits_repair > 0) unless on (job, instance) kvorum_problem_severity)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data or a hash mismatch"
          description: "The server log says what was found, and whether the repair has finished. If this happens again, replace the disk."
          docs: a-members-data-is-damaged-or-lost
          manual: See "A member's data is damaged or lost" in share/doc/kvorum/manual/guide/troubleshooting.md

  # Each member judges these itself, as `kvorumctl doctor` does. 2 is a warning, and 3 is critical.
  - name: kvorum-problems
    rules:
      - alert: KvorumNoFailureTolerated
        expr: max by (job) (kvorum_problem_severity{code="low-tolerance"}) >= 3
        for: 10m
        labels: { severity: critical, source: problems }
        annotations:
          summary: "{{ $labels.job }} tolerates 0 failures: the next voter failure can stop writes"
          description: "`kvorumctl status` shows which voters are unhealthy, and what autopilot is waiting for."
          docs: a-member-does-not-answer
          manual: See "A member does not answer" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumPausedForLong
        expr: max by (job) (kvorum_problem_severity{code="paused"}) >= 2
        for: 2h
        labels: { severity: warning, source: problems }
        annotations:
          summary: "The autopilot of {{ $labels.job }} has been paused for two hours"
          description: "Failed voters are not replaced, and no space is reclaimed, until you run `kvorumctl resume`."
          docs: the-cluster-is-paused
          manual: See "The cluster is paused" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumDiskFills
        expr: kvorum_problem_severity{code="disk-full"} >= 2
        for: 10m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "A disk of {{ $labels.instance }} is almost full"
          description: "A member needs room for a second copy of its database, and stops when its disk is full."
          docs: the-disk-fills
          manual: See "The disk fills" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumDiskSlow
        expr: kvorum_problem_severity{code="disk-slow"} >= 2
        for: 10m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: "Every write waits for a WAL sync. A good disk needs less than 10 ms."
          docs: writes-are-slow
          manual: See "Writes are slow" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumMemberBehind
        expr: kvorum_problem_severity{code="member-lagging"} >= 2
        for: 5m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "{{ $labels.instance }} is lagging"
          description: "Serializable reads may return stale data, and this member cannot help to keep quorum if another member fails."
          docs: a-member-falls-behind
          manual: See "A member falls behind" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumRequestsRefused
        expr: kvorum_problem_severity{code="overloaded"} >= 2
        for: 10m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "{{ $labels.instance }} is overloaded, and refuses requests"
          description: "Clients get the error `too many requests`. `kvorumctl top` shows the refused and the heaviest clients."
          docs: errors-that-clients-get
          manual: See "Errors that clients get" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumDatabaseAlmostFull
        expr: kvorum_problem_severity{code="database-full"} >= 2
        for: 10m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "The database of {{ $labels.instance }} is close to its quota"
          description: "At 100% the cluster refuses writes. Compact and defragment it, or raise the quota."
          docs: database-space-exceeded
          manual: See "Database space exceeded" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumMemberStalled
        expr: kvorum_problem_severity{code=~"member-stalled|member-hung"} >= 2
        for: 1m
        labels: { severity: critical, source: problems }
        annotations:
          summary: "{{ $labels.instance }} is stalled"
          description: "The disk or a thread of this member hangs. The other members continue without this member."
          docs: writes-are-slow
          manual: See "Writes are slow" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumDataDamaged
        expr: kvorum_problem_severity{code=~"member-corrupt|hash-mismatch|differs-from-etcd"} >= 2
        labels: { severity: warning, source: problems }
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data or a hash mismatch"
          description: "The server log says what was found, and whether the repair has finished. If this happens again, replace the disk."
          docs: a-members-data-is-damaged-or-lost
          manual: See "A member's data is damaged or lost" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumHistoryConflict
        expr: kvorum_problem_severity{code="history-conflict"} >= 2
        for: 1m
        labels: { severity: critical, source: problems }
        annotations:
          summary: "{{ $labels.instance }} is in contact with a member of another history"
          description: "Two clusters may be accepting writes. `kvorumctl status` describes both sides."
          docs: history-conflict
          manual: See "History conflict" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumPrefixAlmostFull
        expr: max by (job) (kvorum_problem_severity{code="prefix-full"}) >= 2
        for: 5m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "A prefix in {{ $labels.job }} is close to its quota"
          description: "At 100% the prefix refuses new keys and larger values. `kvorumctl quota list` names the prefix. Delete keys there, or raise the limit."
          docs: prefix-quota-exceeded
          manual: See "Prefix quota exceeded" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumLiveDataExceedsQuota
        expr: max by (job) (kvorum_problem_severity{code="live-data-large"}) >= 2
        for: 10m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "The live data of {{ $labels.job }} fits its quota only because it is compressed"
          description: "A Kubernetes API server needs memory for the uncompressed size, and etcd would refuse writes. Delete keys, or raise the quota."
          docs: database-space-exceeded
          manual: See "Database space exceeded" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumFileDescriptorsAlmostUsed
        expr: kvorum_problem_severity{code="open-files"} >= 2
        for: 10m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors"
          description: "At the limit, the member cannot accept connections. Raise LimitNOFILE, or find the client that leaks connections."
          docs: too-many-open-files
          manual: See "Too many open files" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumCertificateExpires
        expr: kvorum_problem_severity{code="certificate-expires"} >= 2
        for: 10m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon"
          description: "After that, connections fail. Renew the certificate without a restart. A CA must be rotated in three steps."
          docs: a-certificate-expires
          manual: See "A certificate expires" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumArchiveBehind
        expr: kvorum_problem_severity{code="archive-behind"} >= 2
        for: 5m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "The archive of {{ $labels.instance }} is behind"
          description: "If all members were lost now, the changes of this period could not be restored."
          docs: the-archive-is-behind
          manual: See "The archive is behind" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumArchiveFailing
        expr: kvorum_problem_severity{code="archive-failing"} >= 2
        for: 15m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "The archive of {{ $labels.instance }} is failing"
          description: "The member cannot read, write or delete from the archive, or the archive has no usable base backup. `kvorumctl doctor` says why."
          docs: the-archive-is-behind
          manual: See "The archive is behind" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumArchiveCutShort
        expr: kvorum_problem_severity{code="archive-cut-short"} >= 2
        for: 5m
        labels: { severity: warning, source: problems }
        annotations:
          summary: "The size limit has removed recent history from the archive of {{ $labels.job }}"
          description: "A restore cannot go back as far as archive-keep asks. Raise archive-keep-bytes."
          docs: the-archive-is-behind
          manual: See "The archive is behind" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumArchiveAhead
        expr: kvorum_problem_severity{code="archive-ahead"} >= 2
        labels: { severity: critical, source: problems }
        annotations:
          summary: "The archive of {{ $labels.job }} has acknowledged writes that the cluster lacks"
          description: "The cluster was started on old data. Restore those writes, or give them up. `kvorumctl doctor` says how."
          docs: the-archive-is-behind
          manual: See "The archive is behind" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumArchiveStopped
        expr: max by (job) (kvorum_problem_severity{code="archive-stopped"}) >= 2
        for: 15m
        labels: { severity: critical, source: problems }
        annotations:
          summary: "{{ $labels.job }} no longer writes its archive"
          description: "No running member has the setting archive, so new changes are not backed up."
          docs: the-archive-is-behind
          manual: See "The archive is behind" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumProblem
        expr: kvorum_problem_severity{code=~"few-voters|unconfirmed|flag-differs|plaintext-peers|members-apart|member-starting|member-not-voting|database-fragmented|dictionaries-kept|files-kept|shadow-promoted|snapshot-incomplete|setting-ignored|tls-files-rejected"} >= 2
        for: 1h
        labels: { severity: warning, source: problems }
        annotations:
          summary: "{{ $labels.instance }} has had the problem {{ $labels.code }} for an hour"
          description: "`kvorumctl doctor` gives the details and the remedy."
          docs: problem-codes
          manual: See "Problem codes" in share/doc/kvorum/manual/guide/troubleshooting.md

  # The same alerts for etcd members, which have no kvorum_problem_severity.
  - name: kvorum-older-members
    rules:
      - alert: KvorumDiskSlow
        expr: >
          (histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])))
          > 0.25)
          unless on (job, instance) kvorum_problem_severity
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync"
          description: "Every write waits for a WAL sync. A good disk needs less than 10 ms."
          docs: writes-are-slow
          manual: See "Writes are slow" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumMemberBehind
        expr: >
          (max by (job) (etcd_server_proposals_applied_total)
          - on (job) group_right () etcd_server_proposals_applied_total > 10000)
          unless on (job, instance) kvorum_problem_severity
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} Raft log entries behind"
          description: "Serializable reads may return stale data, and this member cannot help to keep quorum if another member fails."
          docs: a-member-falls-behind
          manual: See "A member falls behind" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumDatabaseAlmostFull
        expr: >
          (etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8)
          unless on (job, instance) kvorum_problem_severity
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The database of {{ $labels.instance }} takes {{ $value | humanizePercentage }} of its quota"
          description: "At 100% the cluster refuses writes. Compact and defragment it, or raise the quota."
          docs: database-space-exceeded
          manual: See "Database space exceeded" in share/doc/kvorum/manual/guide/troubleshooting.md

      - alert: KvorumFileDescriptorsAlmostUsed
        expr: >
          (process_open_fds{job=~".*(kvorum|etcd).*"} / process_max_fds{job=~".*(kvorum|etcd).*"} > 0.8)
          unless on (job, instance) kvorum_problem_severity
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptors open"
          description: "At the limit, the member cannot accept connections. Raise LimitNOFILE, or find the client that leaks connections."
          docs: too-many-open-files
          manual: See "Too many open files" in share/doc/kvorum/manual/guide/troubleshooting.md
