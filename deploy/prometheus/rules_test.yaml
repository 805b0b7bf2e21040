# promtool test rules deploy/prometheus/rules_test.yaml
rule_files: [rules.yaml]
evaluation_interval: 15s
tests:
  - name: the leader is lost, and no other member is elected
    interval: 15s
    input_series:
      - {series: 'tidal_member_has_leader{namespace="shop", job="tidal", instance="a"}', values: '1x4 0x20'}
      - {series: 'tidal_member_has_leader{namespace="shop", job="tidal", instance="b"}', values: '0x25'}
    alert_rule_test:
      - {eval_time: 1m, alertname: TidalNoLeader}
      - eval_time: 2m
        alertname: TidalNoLeader
        exp_alerts:
          - exp_labels: {severity: page, namespace: shop, job: tidal}
            exp_annotations: {summary: "tidal has no leader and is not accepting writes.", command: tidalctl status}

  - name: writes stop under a live leader, and resume
    interval: 15s
    input_series:
      - {series: 'tidal_member_has_leader{job="tidal", instance="a"}', values: '1x8'}
      - {series: 'tidal_replica_is_leader{job="tidal", instance="a"}', values: '1x8'}
      - {series: 'tidal_replica_is_leader{job="tidal", instance="b"}', values: '0x8'}
      - {series: 'tidal_member_outage_seconds{job="tidal", instance="a"}', values: '0 0 12 27 0x4'}
      - {series: 'tidal_member_outage_seconds{job="tidal", instance="b"}', values: '60 75 0 0 60x4'}
    alert_rule_test:
      - {eval_time: 15s, alertname: TidalWritesStopped}
      - eval_time: 30s
        alertname: TidalWritesStopped
        exp_alerts:
          - exp_labels: {severity: page, job: tidal}
            exp_annotations: {summary: "tidal has not been able to commit writes for 12s.", command: tidalctl status}
      - {eval_time: 1m, alertname: TidalWritesStopped}

  - name: a follower's outage counts only without a leader
    interval: 15s
    input_series:
      - {series: 'tidal_member_has_leader{job="tidal", instance="b"}', values: '1 1 0 0'}
      - {series: 'tidal_replica_is_leader{job="tidal", instance="b"}', values: '0x3'}
      - {series: 'tidal_member_outage_seconds{job="tidal", instance="b"}', values: '0 10 25 40'}
      - {series: 'tidal_member_outage_seconds{job="tidal", instance="empty"}', values: 'NaN NaN NaN NaN'}
    alert_rule_test:
      - {eval_time: 15s, alertname: TidalWritesStopped}
      - eval_time: 30s
        alertname: TidalWritesStopped
        exp_alerts:
          - exp_labels: {severity: page, job: tidal}
            exp_annotations: {summary: "tidal has not been able to commit writes for 25s.", command: tidalctl status}

  - name: only the leader sees that a follower behind a congested link is stuck
    interval: 15s
    input_series:
      - {series: 'tidal_peer_replication_stuck{job="tidal", instance="a", peer="2"}', values: '1x8'}
      - {series: 'tidal_peer_info{job="tidal", instance="a", peer="2", peer_name="db2"}', values: '1x8'}
    alert_rule_test:
      - eval_time: 90s
        alertname: TidalStuckMember
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, peer: "2", stage: replicate}
            exp_annotations: {summary: "db2 is stuck at the replicate stage of the write path.", command: tidalctl why db2}

  - name: one member is called by another cluster, until that is stopped
    interval: 15s
    input_series:
      - {series: 'tidal_peer_other_cluster_members{job="tidal", instance="a"}', values: '0x3 1x11 0x8'}
      - {series: 'tidal_peer_other_cluster_members{job="tidal", instance="b"}', values: '0x24'}
    alert_rule_test:
      - {eval_time: 90s, alertname: TidalOtherCluster}
      - eval_time: 3m
        alertname: TidalOtherCluster
        exp_alerts:
          - exp_labels: {severity: page, job: tidal}
            exp_annotations:
              summary: "tidal has found another cluster at a member's address. Clients may be writing to both."
              command: tidalctl explain other_cluster
      - {eval_time: 5m, alertname: TidalOtherCluster}

  - name: leadership moves
    interval: 15s
    input_series:
      - {series: 'tidal_replica_is_leader{job="tidal", instance="a"}', values: '1x4 0x20'}
      - {series: 'tidal_replica_is_leader{job="tidal", instance="b"}', values: '0x5 1x19'}
    alert_rule_test:
      - {eval_time: 90s, alertname: TidalNoLeader}
      - {eval_time: 5m, alertname: TidalNoLeader}

  - name: all members of one of two clusters are lost
    interval: 1m
    input_series:
      - {series: 'tidal_replica_is_leader{job="lost", instance="a"}', values: '1x10 stale'}
      - {series: 'tidal_replica_is_leader{job="lost", instance="b"}', values: '0x10 stale'}
      - {series: 'tidal_replica_is_leader{job="well", instance="a"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: TidalNotMeasured}
      - eval_time: 15m
        alertname: TidalNotMeasured
        exp_alerts:
          - exp_labels: {severity: page, job: lost}
            exp_annotations: {summary: "No member of lost responds to Prometheus.", command: tidalctl status}

  - name: Prometheus has never found a member
    interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 5m
        alertname: TidalNotMeasured
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "No member of any cluster responds to Prometheus.", command: tidalctl status}

  - name: the last backup is old in a nightly cluster, a weekly one, and one whose backups were turned off
    interval: 1m
    input_series:
      - {series: 'tidal_member_backup_saved_timestamp_seconds{job="nightly"}', values: '3600x1700'}
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="nightly"}', values: '97200x1700'}
      - {series: 'tidal_member_backup_saved_timestamp_seconds{job="weekly"}', values: '3600x1700'}
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="weekly"}', values: '615600x1700'}
      - {series: 'tidal_member_backup_saved_timestamp_seconds{job="off"}', values: '3600x1700'}
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="off"}', values: '0x1700'}
      - {series: 'tidal_member_backup_paused_stores{job="restored"}', values: '1x1700'}
    alert_rule_test:
      - {eval_time: 25h, alertname: TidalBackupsStopped}
      - {eval_time: 27h, alertname: TidalBackupAge}
      - eval_time: 27h
        alertname: TidalBackupsStopped
        exp_alerts:
          - exp_labels: {severity: ticket, kind: paused, job: restored}
            exp_annotations: {summary: "The backups of restored have been paused since it was restored.", command: "tidalctl explain backups_stopped"}
      - eval_time: 28h
        alertname: TidalBackupAge
        exp_alerts:
          - exp_labels: {severity: ticket, job: nightly}
            exp_annotations: {summary: "The last full backup of nightly was saved 1d 3h 0m 0s ago.", command: "tidalctl backup save STORE"}

  - name: backups go on, were never announced, stop, or are known to one member only
    interval: 1m
    input_series:
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="well", instance="a"}', values: '93600x20'}
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="well", instance="missed a report"}', values: '60x20'}
      - {series: 'tidal_member_backup_log_due_timestamp_seconds{job="well"}', values: '45+60x20'}
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="never"}', values: '0x20'}
      - {series: 'tidal_member_backup_log_due_timestamp_seconds{job="never"}', values: '0x20'}
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="stopped", instance="a"}', values: '120x20'}
      - {series: 'tidal_member_backup_due_timestamp_seconds{job="stopped", instance="new"}', values: '0x20'}
      - {series: 'tidal_member_backup_log_due_timestamp_seconds{job="stopped"}', values: '120x20'}
      - {series: 'tidal_member_backup_failing_stores{job="well", instance="a"}', values: '0x20'}
      - {series: 'tidal_member_backup_failing_stores{job="well", instance="b"}', values: '0x20'}
      - {series: 'tidal_member_backup_failing_stores{job="well", instance="missed a report"}', values: '1x20'}
      - {series: 'tidal_member_backup_failing_stores{job="stopped", instance="a"}', values: '0 1x20'}
      - {series: 'tidal_member_backup_failing_stores{job="stopped", instance="new"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 10m, alertname: TidalBackupsStopped}
      - eval_time: 20m
        alertname: TidalBackupsStopped
        exp_alerts:
          - exp_labels: {severity: ticket, kind: full, job: stopped}
            exp_annotations: {summary: "A scheduled full backup of stopped was missed.", command: "tidalctl explain backups_stopped"}
          - exp_labels: {severity: ticket, kind: log, job: stopped}
            exp_annotations: {summary: "The log of stopped is not reaching one of its backup stores.", command: "tidalctl explain backups_stopped"}
          - exp_labels: {severity: ticket, kind: agent, job: stopped}
            exp_annotations: {summary: "A backup store of stopped has no agent, or its agent cannot save or prune.", command: "tidalctl explain backups_stopped"}

  - name: followers work, restart, die, cannot write, have an empty store, never started, or were turned off
    interval: 1m
    input_series:
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{job="well"}', values: '0+60x20'}
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{job="restarted"}', values: '0+60x5 stale 0 480+60x12'}
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{job="spare", instance="a"}', values: '0+60x2 stale'}
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{job="spare", instance="b"}', values: '0+60x20'}
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{job="dead"}', values: '0+60x2 stale'}
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{job="unwritten"}', values: '0 60 120x18'}
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{job="emptied"}', values: '0+60x3 0x16'}
      - {series: 'tidal_backup_recovery_point_timestamp_seconds{namespace="off", job="agent"}', values: '0x20'}
      - {series: 'tidal_member_backup_log_due_timestamp_seconds{namespace="off", job="members"}', values: '0x20'}
      - {series: 'up{job="tidal-backup-follow"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TidalRecoveryPoint}
      - eval_time: 12m
        alertname: TidalRecoveryPoint
        exp_alerts:
          - exp_labels: {severity: ticket, source: follower, job: dead}
            exp_annotations:
              summary: "The backup store for dead is missing the latest writes: the backup follower is down or cannot copy the log. See its output for the reason."
              command: tidalctl backup follow STORE
          - exp_labels: {severity: ticket, source: follower, job: unwritten}
            exp_annotations:
              summary: "The backup store for unwritten is missing the latest writes: the backup follower is down or cannot copy the log. See its output for the reason."
              command: tidalctl backup follow STORE
          - exp_labels: {severity: ticket, source: follower, job: emptied}
            exp_annotations:
              summary: "The backup store for emptied is missing the latest writes: the backup follower is down or cannot copy the log. See its output for the reason."
              command: tidalctl backup follow STORE
          - exp_labels: {severity: ticket, source: follower, job: tidal-backup-follow}
            exp_annotations:
              summary: "The backup store for tidal-backup-follow is missing the latest writes: the backup follower is down or cannot copy the log. See its output for the reason."
              command: tidalctl backup follow STORE

  - name: a is cut off, and b and c are connected to each other; then c fails too
    interval: 1m
    input_series:
      - {series: 'tidal_membership_spare_voters{job="five", instance="a"}', values: '0x30'}
      - {series: 'tidal_membership_spare_voters{job="five", instance="b"}', values: '1x10 0x20'}
      - {series: 'tidal_peer_connected{job="five", instance="a", peer="3"}', values: '0x30'}
      - {series: 'tidal_peer_connected{job="five", instance="b", peer="3"}', values: '1x10 0x20'}
    alert_rule_test:
      - {eval_time: 10m, alertname: TidalNoneToSpare}
      - {eval_time: 10m, alertname: TidalUnreachable}
      - eval_time: 17m
        alertname: TidalNoneToSpare
        exp_alerts:
          - exp_labels: {severity: page, job: five}
            exp_annotations: {summary: "One more failure would stop writes to five or leave a shard without a replica.", command: tidalctl status}
      - eval_time: 22m
        alertname: TidalUnreachable
        exp_alerts:
          - exp_labels: {severity: ticket, job: five, peer: "3"}
            exp_annotations: {summary: "No member of five is connected to member 3.", command: tidalctl status}

  - name: member 4 was removed, but b has no leader and c is quarantined, so they still list it; member 5 is down
    interval: 1m
    input_series:
      - {series: 'kube_statefulset_replicas{namespace="feeds", statefulset="tidal"}', values: '1x15'}
      - {series: 'tidal_member_has_leader{namespace="feeds", job="j", instance="a"}', values: '1x15'}
      - {series: 'tidal_member_has_leader{namespace="feeds", job="j", instance="b"}', values: '0x15'}
      - {series: 'tidal_member_has_leader{namespace="feeds", job="j", instance="c"}', values: '1x15'}
      - {series: 'tidal_replica_quarantined{namespace="feeds", job="j", instance="c", cause="divergent"}', values: '1x15'}
      - {series: 'tidal_peer_connected{namespace="feeds", job="j", instance="a", peer="5"}', values: '0x15'}
      - {series: 'tidal_peer_connected{namespace="feeds", job="j", instance="b", peer="4"}', values: '0x15'}
      - {series: 'tidal_peer_connected{namespace="feeds", job="j", instance="c", peer="4"}', values: '0x15'}
      - {series: 'tidal_peer_info{namespace="feeds", job="j", instance="a", peer="5", peer_name="tidal-0"}', values: '1x15'}
      - {series: 'tidal_peer_info{namespace="feeds", job="j", instance="b", peer="4", peer_name="tidal-4"}', values: '1x15'}
    alert_rule_test:
      - eval_time: 12m
        alertname: TidalUnreachable
        exp_alerts:
          - exp_labels: {severity: ticket, namespace: feeds, job: j, peer: "5"}
            exp_annotations: {summary: "No member of j is connected to tidal-0.", command: tidalctl status}

  - name: a member is down, and the others have no leader
    interval: 1m
    input_series:
      - {series: 'tidal_member_has_leader{job="j", instance="a"}', values: '0x15'}
      - {series: 'tidal_peer_connected{job="j", instance="a", peer="2"}', values: '0x15'}
    alert_rule_test:
      - eval_time: 12m
        alertname: TidalUnreachable
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, peer: "2"}
            exp_annotations: {summary: "No member of j is connected to member 2.", command: tidalctl status}

  - name: the replicas are lowered, and the member is removed only later
    interval: 1m
    input_series:
      - {series: 'kube_statefulset_replicas{namespace="feeds", statefulset="tidal"}', values: '4x4 3x15'}
      - {series: 'tidal_peer_info{namespace="feeds", instance="tidal-1", peer_name="tidal-0"}', values: '1x20'}
      - {series: 'tidal_peer_info{namespace="feeds", instance="tidal-0", peer_name="tidal-1"}', values: '1x20'}
      - {series: 'tidal_peer_info{namespace="feeds", instance="tidal-0", peer_name="tidal-2"}', values: '1x20'}
      - {series: 'tidal_peer_info{namespace="feeds", instance="tidal-1", peer_name="tidal-2"}', values: '1x20'}
      - {series: 'tidal_peer_info{namespace="feeds", instance="tidal-0", peer_name="tidal-3"}', values: '1x10 stale'}
      - {series: 'tidal_peer_info{namespace="feeds", instance="tidal-0", peer_name="tidal-non-voter-0"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TidalUnreachable}
      - eval_time: 8m
        alertname: TidalUnreachable
        exp_alerts:
          - exp_labels: {severity: ticket, cause: scaled_down, namespace: feeds}
            exp_annotations:
              summary: >-
                The cluster in namespace feeds has more members than pods, and its quorum may depend on the missing ones. Scale the StatefulSet back up, or remove the members with tidalctl members scale.
              command: tidalctl status
      - {eval_time: 13m, alertname: TidalUnreachable}

  - name: the clock of member 2 is wrong, so member 2 measures that all others are
    interval: 1m
    input_series:
      - {series: 'tidal_peer_clock_skew_seconds{job="tidal", instance="1", peer="2"}', values: '-3x30'}
      - {series: 'tidal_peer_clock_skew_seconds{job="tidal", instance="1", peer="3"}', values: '0x30'}
      - {series: 'tidal_peer_clock_skew_seconds{job="tidal", instance="2", peer="1"}', values: '3x30'}
      - {series: 'tidal_peer_clock_skew_seconds{job="tidal", instance="2", peer="3"}', values: '3x30'}
      - {series: 'tidal_peer_clock_skew_seconds{job="tidal", instance="3", peer="1"}', values: '0x30'}
      - {series: 'tidal_peer_clock_skew_seconds{job="tidal", instance="3", peer="2"}', values: '-3x30'}
    alert_rule_test:
      - eval_time: 15m
        alertname: TidalClockSkew
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, peer: "2"}
            exp_annotations: {summary: "The clock on member 2 in tidal is off by 3s.", command: tidalctl explain clock_skew}

  - name: the limits are those of each cluster's settings
    interval: 1m
    input_series:
      - {series: 'tidal_peer_clock_skew_seconds{job="lax", instance="1", peer="2"}', values: '3x30'}
      - {series: 'tidal_member_clock_max_drift_seconds{job="lax", instance="1"}', values: '5x30'}
      - {series: 'tidal_peer_clock_skew_seconds{job="strict", instance="1", peer="2"}', values: '0.2x30'}
      - {series: 'tidal_member_clock_max_drift_seconds{job="strict", instance="1"}', values: '0.1x30'}
      - {series: 'tidal_events_poll_timestamp_seconds{job="lax", instance="1"}', values: '1x30'}
      - {series: 'tidal_events_poll_interval_seconds{job="lax", instance="1"}', values: '3600x30'}
    alert_rule_test:
      - eval_time: 15m
        alertname: TidalClockSkew
        exp_alerts:
          - exp_labels: {severity: ticket, job: strict, peer: "2"}
            exp_annotations: {summary: "The clock on member 2 in strict is off by 200ms.", command: tidalctl explain clock_skew}
      - eval_time: 15m
        alertname: TidalHubNotCopied
        exp_alerts: []

  - name: a disk that loses 1 GB an hour, and has 10 GB above its reserve; members without certificates
    interval: 5m
    input_series:
      - {series: 'tidal_member_disk_free_bytes{job="tidal", instance="a"}', values: '17e9-83333333x100'}
      - {series: 'tidal_member_disk_free_bytes{job="tidal", instance="b"}', values: '17e9x100'}
      - {series: 'tidal_member_disk_reserve_bytes{job="tidal", instance="a"}', values: '1e9x100'}
      - {series: 'tidal_member_disk_reserve_bytes{job="tidal", instance="b"}', values: '1e9x100'}
      - {series: 'tidal_auth_chain_expiry_timestamp_seconds{job="tidal", instance="a"}', values: '0x100'}
      - {series: 'tidal_auth_chain_expiry_timestamp_seconds{job="tidal", instance="b"}', values: '864000x100'}
      - {series: 'tidal_auth_chain_expiry_timestamp_seconds{job="tidal", instance="c"}', values: '172800x100'}
      # The certificates of d and e are valid for seven days. That of d is new, and that of e has one day left.
      - {series: 'tidal_auth_chain_start_timestamp_seconds{job="tidal", instance="d"}', values: '0x100'}
      - {series: 'tidal_auth_chain_expiry_timestamp_seconds{job="tidal", instance="d"}', values: '604800x100'}
      - {series: 'tidal_auth_chain_start_timestamp_seconds{job="tidal", instance="e"}', values: '-493200x100'}
      - {series: 'tidal_auth_chain_expiry_timestamp_seconds{job="tidal", instance="e"}', values: '111600x100'}
    alert_rule_test:
      - eval_time: 7h
        alertname: TidalDiskFillsInADay
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, instance: a}
            exp_annotations: {summary: "The disk on a will be full within a day.", command: tidalctl status}
      - eval_time: 7h
        alertname: TidalCertificateExpires
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, instance: b}
            exp_annotations: {summary: "The certificate on b expires within two weeks. You can replace the file without a restart.", command: tidalctl explain certificate_expires}
          - exp_labels: {severity: ticket, job: tidal, instance: c}
            exp_annotations: {summary: "The certificate on c expires within two weeks. You can replace the file without a restart.", command: tidalctl explain certificate_expires}
          - exp_labels: {severity: ticket, job: tidal, instance: e}
            exp_annotations: {summary: "The certificate on e expires within two weeks. You can replace the file without a restart.", command: tidalctl explain certificate_expires}

  - name: change feeds are in trouble; each alerts once, and a paused one may be behind
    interval: 1m
    input_series:
      - {series: 'tidal_feed_state{job="tidal", instance="a", feed="old", state="expired"}', values: '1x10'}
      - {series: 'tidal_feed_state{job="tidal", instance="b", feed="old", state="expired"}', values: '1x10'}
      - {series: 'tidal_feed_state{job="tidal", instance="a", feed="hook", state="failing"}', values: '1x10'}
      - {series: 'tidal_feed_state{job="tidal", instance="a", feed="held", state="paused"}', values: '1x10'}
      - {series: 'tidal_feed_state{job="tidal", instance="a", feed="fine", state="normal"}', values: '1x10'}
      - {series: 'tidal_feed_expiring{job="tidal", instance="a", feed="held"}', values: '1x10'}
      - {series: 'tidal_feed_expiring{job="tidal", instance="a", feed="fine"}', values: '0x10'}
      - {series: 'tidal_feed_checkpoint_lag_seconds{job="tidal", instance="a", feed="hook"}', values: '601x10'}
      - {series: 'tidal_feed_checkpoint_lag_seconds{job="tidal", instance="a", feed="held"}', values: '9000x10'}
      - {series: 'tidal_feed_checkpoint_lag_seconds{job="tidal", instance="a", feed="fine"}', values: '600x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TidalFeedFailing}   # a consumer retries
      - eval_time: 1m
        alertname: TidalFeedExpired
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, feed: old}
            exp_annotations: {summary: "The change feed old in tidal has expired. Its consumer has missed changes and must start over from a snapshot.", command: tidalctl feeds list}
      - eval_time: 5m
        alertname: TidalFeedFailing
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, feed: hook}
            exp_annotations: {summary: "The change feed hook in tidal is failing: its consumer reports an error, or a member cannot read it.", command: tidalctl feeds list}
      - eval_time: 1m
        alertname: TidalFeedExpiring
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, feed: held}
            exp_annotations: {summary: "The change feed held in tidal is about to expire. Let its consumer catch up, or raise feeds.retain_bytes.", command: tidalctl feeds list}
      - eval_time: 5m
        alertname: TidalFeedBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, feed: hook}
            exp_annotations: {summary: "The consumer of the change feed hook in tidal is more than ten minutes behind.", command: tidalctl feeds list}

  - name: shards are in trouble; only one member reports it
    interval: 1m
    input_series:
      - {series: 'tidal_shard_unavailable{job="tidal", instance="b"}', values: '0x20'}
      - {series: 'tidal_shard_unavailable{job="tidal", instance="a"}', values: '1x20'}
      - {series: 'tidal_shard_short{job="tidal", instance="a"}', values: '1x20'}
      - {series: 'tidal_shard_differs{job="tidal", instance="a"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 12m, alertname: TidalShardShort}   # other members get copies after ten minutes
      - eval_time: 1m
        alertname: TidalShardUnavailable
        exp_alerts:
          - exp_labels: {severity: page, job: tidal}
            exp_annotations: {summary: "Some shards of tidal have no available replica, so feeds and searches omit their items.", command: tidalctl shards}
      - eval_time: 15m
        alertname: TidalShardShort
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal}
            exp_annotations: {summary: "Some shards of tidal are under-replicated.", command: tidalctl shards}
      - eval_time: 10m
        alertname: TidalShardDiffers
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal}
            exp_annotations: {summary: "The replicas of a shard in tidal differ.", command: tidalctl verify}

  - name: alerts give the names and versions of members; b has not exported them
    interval: 1m
    input_series:
      - {series: 'tidal_member_info{job="tidal", instance="a", member="us-east", version="0.8.0"}', values: '1x90'}
      - {series: 'tidal_member_info{job="other", instance="b", member="stranger", version="0.8.0"}', values: '1x90'}
      - {series: 'tidal_peer_info{job="tidal", instance="a", peer="3", peer_name="ap-south"}', values: '1x90'}
      - {series: 'tidal_peer_info{job="other", instance="b", peer="3", peer_name="stranger"}', values: '1x90'}
      - {series: 'tidal_peer_connected{job="tidal", instance="a", peer="3"}', values: '0x90'}
      - {series: 'tidal_peer_clock_skew_seconds{job="tidal", instance="a", peer="3"}', values: '2x90'}
      - {series: 'tidal_member_disk_full{job="tidal", instance="a"}', values: '1x90'}
      - {series: 'tidal_member_disk_full{job="tidal", instance="b"}', values: '1x90'}
      - {series: 'tidal_member_disk_free_bytes{job="tidal", instance="a"}', values: '1x90'}
      - {series: 'tidal_member_disk_reserve_bytes{job="tidal", instance="a"}', values: '9x90'}
      - {series: 'tidal_replica_quarantined{job="tidal", instance="a", cause="divergent"}', values: '1x90'}
      - {series: 'tidal_replica_quarantined{job="tidal", instance="a", cause="amnesia"}', values: '0x90'}
      - {series: 'tidal_auth_chain_expiry_timestamp_seconds{job="tidal", instance="a"}', values: '864000x90'}
      - {series: 'tidal_member_erasure_overdue{job="tidal", instance="a", cause="feed"}', values: '1x90'}
      - {series: 'tidal_member_erasure_overdue{job="tidal", instance="a", cause="disk"}', values: '0x90'}
      - {series: 'tidal_auth_reload_failed{job="tidal", instance="a", what="certificate"}', values: '1x90'}
    alert_rule_test:
      - eval_time: 80m
        alertname: TidalUnreachable
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, peer: "3"}
            exp_annotations: {summary: "No member of tidal is connected to ap-south.", command: tidalctl status}
      - eval_time: 80m
        alertname: TidalClockSkew
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, peer: "3"}
            exp_annotations: {summary: "The clock on ap-south in tidal is off by 2s.", command: tidalctl explain clock_skew}
      - eval_time: 80m
        alertname: TidalDiskFull
        exp_alerts:
          - exp_labels: {severity: page, job: tidal, instance: a}
            exp_annotations: {summary: "The disk on us-east (version 0.8.0) is full, so the member is not accepting writes.", command: tidalctl status}
          - exp_labels: {severity: page, job: tidal, instance: b}
            exp_annotations: {summary: "The disk on b is full, so the member is not accepting writes.", command: tidalctl status}
      - eval_time: 80m
        alertname: TidalDiskFillsInADay
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, instance: a}
            exp_annotations: {summary: "The disk on us-east (version 0.8.0) will be full within a day.", command: tidalctl status}
      - eval_time: 80m
        alertname: TidalQuarantined
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, instance: a, cause: divergent}
            exp_annotations: {summary: "us-east (version 0.8.0) is quarantined (divergent) and has not been reseeded.", command: tidalctl quarantine show}
      - eval_time: 80m
        alertname: TidalCertificateExpires
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, instance: a}
            exp_annotations: {summary: "The certificate on us-east (version 0.8.0) expires within two weeks. You can replace the file without a restart.", command: tidalctl explain certificate_expires}
      - eval_time: 80m
        alertname: TidalErasureOverdue
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, cause: feed}
            exp_annotations: {summary: "tidal has retained a deleted user for longer than replication.erase_within (cause: feed). Run tidalctl doctor for details.", command: tidalctl explain erasure_overdue}
      - eval_time: 80m
        alertname: TidalReloadFailed
        exp_alerts:
          - exp_labels: {severity: ticket, job: tidal, instance: a, what: certificate}
            exp_annotations: {summary: "us-east (version 0.8.0) cannot reload its certificate and is still using the previous version. See its log for the reason.", command: tidalctl explain reload_failed}

  - name: reads lack memory on one member, and did so only briefly on another
    interval: 1m
    input_series:
      - {series: 'tidal_member_read_memory_short_seconds{job="j", instance="a"}', values: 300x15}
      - {series: 'tidal_member_read_memory_short_seconds{job="j", instance="b"}', values: 120x15}
    alert_rule_test:
      - {eval_time: 9m, alertname: TidalReadsLackMemory}
      - eval_time: 12m
        alertname: TidalReadsLackMemory
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: a}
            exp_annotations: {summary: "Reads on a need more memory. Raise its memory limit or state.columns.", command: tidalctl explain reads_lack_memory}

  - name: the keys are near their limit, and many collections are no alert
    interval: 1m
    input_series:
      - {series: 'tidal_member_limit_used_ratio{job="j", instance="a", limit="item_numbers"}', values: 0.5+0.04x12}
      - {series: 'tidal_member_limit_used_ratio{job="j", instance="a", limit="collections"}', values: 0.99x12}
    alert_rule_test:
      - {eval_time: 7m, alertname: TidalLimitNear}
      - eval_time: 10m
        alertname: TidalLimitNear
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, limit: item_numbers}
            exp_annotations: {summary: "j is near its limit on item_numbers.", command: tidalctl explain limit_near}

  - name: one non-voter falls behind, and another is only far away
    interval: 1m
    input_series:
      - {series: 'tidal_replica_commit_index{job="j", instance="a", group="0"}', values: 10000+1000x20}
      - {series: 'tidal_replica_applied_index{job="j", instance="a", group="0"}', values: 10000+1000x20}
      - {series: 'tidal_replica_applied_index{job="j", instance="far", group="0"}', values: 9500+1000x20}
      - {series: 'tidal_replica_applied_index{job="j", instance="slow", group="0"}', values: 10000+500x20}
      - {series: 'tidal_member_info{job="j", instance="slow", member="sa-east", version="0.8.0"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: TidalBehind}
      - eval_time: 14m
        alertname: TidalBehind
        exp_alerts:
          - exp_labels: {job: j, instance: slow, group: "0", severity: ticket}
            exp_annotations:
              summary: sa-east (version 0.8.0) is 7000 entries behind, so reads from it are stale.
              command: tidalctl why sa-east

  - name: the trouble of a non-voter is a ticket, and that of a voter a page; the role of new is missing
    interval: 1m
    input_series:
      - {series: 'tidal_member_role{job="j", instance="a", role="voter"}', values: 1x20}
      - {series: 'tidal_member_role{job="j", instance="edge", role="non_voter"}', values: 1x20}
      - {series: 'tidal_member_role{job="other", instance="a", role="non_voter"}', values: 1x20}
      - {series: 'tidal_member_info{job="j", instance="edge", member="sa-east", version="0.8.0"}', values: 1x20}
      - {series: 'tidal_member_disk_full{job="j", instance="a"}', values: 1x20}
      - {series: 'tidal_member_disk_full{job="j", instance="new"}', values: 1x20}
      - {series: 'tidal_member_disk_full{job="j", instance="edge"}', values: 1x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: TidalDiskFull
        exp_alerts:
          - exp_labels: {severity: page, job: j, instance: a}
            exp_annotations: {summary: "The disk on a is full, so the member is not accepting writes.", command: tidalctl status}
          - exp_labels: {severity: page, job: j, instance: new}
            exp_annotations: {summary: "The disk on new is full, so the member is not accepting writes.", command: tidalctl status}
      - eval_time: 15m
        alertname: TidalNonVoterReads
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: edge, cause: disk_full}
            exp_annotations: {summary: "The disk on the non-voter sa-east (version 0.8.0) is full. This affects its clients, but not quorum.", command: tidalctl status}

  - name: a is stuck, b is slow, c is slow and stuck in turns, and d is stuck only for a moment
    interval: 30s
    input_series:
      - {series: 'tidal_member_progress_condition{job="j", instance="a", stage="apply"}', values: 2x20}
      - {series: 'tidal_member_progress_condition{job="j", instance="a", stage="sync"}', values: 0x20}
      - {series: 'tidal_member_progress_condition{job="j", instance="b", stage="sync"}', values: 1x20}
      - {series: 'tidal_member_progress_condition{job="j", instance="c", stage="replicate"}', values: 1 2 1 2 1 2 1 2 1 2 1 2 1 2}
      - {series: 'tidal_member_progress_condition{job="j", instance="d", stage="sync"}', values: 0x11 2 0x8}
    alert_rule_test:
      - eval_time: 6m
        alertname: TidalStuckMember
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: a, stage: apply}
            exp_annotations: {summary: "a is stuck at the apply stage of the write path.", command: "tidalctl why NAME"}
      - eval_time: 6m
        alertname: TidalSlowMember
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: b, stage: sync}
            exp_annotations: {summary: "b is much slower than the other members at the sync stage of the write path.", command: "tidalctl why NAME"}
          - exp_labels: {severity: ticket, job: j, instance: c, stage: replicate}
            exp_annotations: {summary: "c is much slower than the other members at the replicate stage of the write path.", command: "tidalctl why NAME"}

  - name: a member whose links flap, one that is blamed for links that are down, and one without free connections
    interval: 1m
    input_series:
      - {series: 'tidal_member_relapses{job="j", instance="a"}', values: 0 0 5x18}
      - {series: 'tidal_member_relapses{job="j", instance="b"}', values: 0x3 4 0x16}
      - {series: 'tidal_member_links_blamed{job="j", instance="b"}', values: 1x20}
      - {series: 'tidal_member_connections_full{job="j", instance="c"}', values: 1x20}
    alert_rule_test:
      - eval_time: 6m
        alertname: TidalKeepsFailing
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: a}
            exp_annotations: {summary: "a or its links have failed 5 times within minutes.", command: "tidalctl why NAME"}
      - eval_time: 12m
        alertname: TidalUnreachable
        exp_alerts:
          - exp_labels: {severity: ticket, cause: links, job: j, instance: b}
            exp_annotations: {summary: "Network links to b are down, slow or refusing new connections.", command: "tidalctl status"}
      - eval_time: 6m
        alertname: TidalConnectionsFull
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: c}
            exp_annotations: {summary: "c is refusing new clients because it has reached its connection limit.", command: "tidalctl requests"}

  - name: a crash loop, beside one restart and another program
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="j", instance="a"}', values: 0+60x20}
      - {series: 'process_start_time_seconds{job="j", instance="b"}', values: 0x5 360x14}
      - {series: 'process_start_time_seconds{job="other", instance="a"}', values: 0+60x20}
      - {series: 'tidal_member_role{job="j", instance="a", role="voter"}', values: 1x20}
      - {series: 'tidal_member_role{job="j", instance="b", role="voter"}', values: 1x20}
    alert_rule_test:
      - eval_time: 6m
        alertname: TidalRestartsOften
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: a}
            exp_annotations: {summary: "a has restarted 6 times within ten minutes.", command: "tidalctl events"}

  - name: writes are slow if the leader is, and not if a follower is
    interval: 1m
    input_series:
      - {series: 'tidal_member_progress_usual_seconds{job="j", instance="a", stage="sync"}', values: 0.8x20}
      - {series: 'tidal_replica_is_leader{job="j", instance="a"}', values: 1x20}
      - {series: 'tidal_member_progress_usual_seconds{job="k", instance="a", stage="sync"}', values: 0.8x20}
      - {series: 'tidal_replica_is_leader{job="k", instance="a"}', values: 0x20}
    alert_rule_test:
      - eval_time: 12m
        alertname: TidalWritesSlow
        exp_alerts:
          - exp_labels: {severity: ticket, job: j}
            exp_annotations: {summary: "One stage of a write takes 800ms in j.", command: "tidalctl explain writes_slow"}

  - name: a clock is not blamed within half of the round trip
    interval: 1m
    input_series:
      - {series: 'tidal_peer_clock_skew_seconds{job="j", instance="1", peer="2"}', values: 1x20}
      - {series: 'tidal_peer_rtt_seconds{job="j", instance="1", peer="2"}', values: 2x20}
    alert_rule_test:
      - {eval_time: 15m, alertname: TidalClockSkew}

  - name: a member fails to make a snapshot
    interval: 1m
    input_series:
      - {series: 'tidal_snapshot_stage_failures_total{job="j", instance="a"}', values: 0x10 1x90}
    alert_rule_test:
      - {eval_time: 9m, alertname: TidalSnapshotFails}
      - eval_time: 20m
        alertname: TidalSnapshotFails
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: a}
            exp_annotations: {summary: "a failed to create a snapshot within the last hour.", command: tidalctl explain snapshot_fails}
      - {eval_time: 90m, alertname: TidalSnapshotFails}

  - name: the leader c is not scraped, and later fails with no successor
    interval: 1m
    input_series:
      - {series: 'tidal_member_info{job="j", instance="a", member="a", member_id="1"}', values: '1x30'}
      - {series: 'tidal_member_info{job="j", instance="b", member="b", member_id="2"}', values: '1x30'}
      - {series: 'tidal_peer_info{job="j", instance="a", peer="3", peer_name="c"}', values: '1x30'}
      - {series: 'tidal_peer_connected{job="j", instance="a", peer="2"}', values: '1x30'}
      - {series: 'tidal_peer_connected{job="j", instance="a", peer="3"}', values: '1x15 0x14'}
      - {series: 'tidal_member_has_leader{job="j", instance="a"}', values: '1x15 0x14'}
      - {series: 'tidal_replica_is_leader{job="j", instance="a", group="0"}', values: '0x30'}
      - {series: 'tidal_replica_is_leader{job="j", instance="b", group="0"}', values: '0x30'}
      - {series: 'tidal_membership_spare_voters{job="j", instance="a"}', values: '0x30'}
      - {series: 'tidal_membership_spare_voters{job="j", instance="b"}', values: '0x30'}
      - {series: 'tidal_events_poll_timestamp_seconds{job="j", instance="a"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: TidalNoLeader}
      - {eval_time: 10m, alertname: TidalNoneToSpare}
      - {eval_time: 10m, alertname: TidalHubNotCopied}
      - eval_time: 10m
        alertname: TidalNotScraped
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, peer: "3"}
            exp_annotations: {summary: "Prometheus does not scrape c in j, so some alerts cannot fire.", command: tidalctl explain not_scraped}
      - eval_time: 17m
        alertname: TidalNoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: j}
            exp_annotations: {summary: "j has no leader and is not accepting writes.", command: tidalctl status}
      - {eval_time: 17m, alertname: TidalNotScraped}
      - eval_time: 20m
        alertname: TidalHubNotCopied
        exp_alerts:
          - exp_labels: {severity: ticket, job: j}
            exp_annotations: {summary: "The event hub in j has not read from MySQL for 20m 0s, so its data is stale. See the leader's log for the reason.", command: tidalctl fleet status}

  - name: the clock of b is wrong, and only the unscraped member 3 agrees with a
    interval: 1m
    input_series:
      - {series: 'tidal_member_info{job="j", instance="a", member="a", member_id="1"}', values: '1x20'}
      - {series: 'tidal_member_info{job="j", instance="b", member="b", member_id="2"}', values: '1x20'}
      - {series: 'tidal_peer_clock_skew_seconds{job="j", instance="a", peer="2"}', values: '3x20'}
      - {series: 'tidal_peer_clock_skew_seconds{job="j", instance="a", peer="3"}', values: '0x20'}
      - {series: 'tidal_peer_clock_skew_seconds{job="j", instance="b", peer="1"}', values: '-3x20'}
      - {series: 'tidal_peer_clock_skew_seconds{job="j", instance="b", peer="3"}', values: '-3x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: TidalClockSkew
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, peer: "2"}
            exp_annotations: {summary: "The clock on member 2 in j is off by 3s.", command: tidalctl explain clock_skew}

  - name: requests fail in two of five minutes and then in three
    interval: 1m
    input_series:
      - {series: 'tidal_member_role{job="j", instance="edge", role="non_voter"}', values: '1x10'}
      - {series: 'tidal_member_recent_requests{job="j", instance="a", minutes_ago="0"}', values: '100x10'}
      - {series: 'tidal_member_recent_failed_requests{job="j", instance="a", minutes_ago="0"}', values: '30x10'}
      - {series: 'tidal_member_recent_requests{job="j", instance="a", minutes_ago="3"}', values: '100x10'}
      - {series: 'tidal_member_recent_failed_requests{job="j", instance="a", minutes_ago="3"}', values: '30x10'}
      - {series: 'tidal_member_recent_requests{job="j", instance="a", minutes_ago="2"}', values: '100x10'}
      - {series: 'tidal_member_recent_failed_requests{job="j", instance="a", minutes_ago="2"}', values: '0x4 30x5'}
      - {series: 'tidal_member_recent_requests{job="j", instance="edge", minutes_ago="0"}', values: '100x10'}
      - {series: 'tidal_member_recent_failed_requests{job="j", instance="edge", minutes_ago="0"}', values: '50x10'}
      - {series: 'tidal_member_recent_requests{job="j", instance="edge", minutes_ago="1"}', values: '100x10'}
      - {series: 'tidal_member_recent_failed_requests{job="j", instance="edge", minutes_ago="1"}', values: '50x10'}
      - {series: 'tidal_member_recent_requests{job="j", instance="edge", minutes_ago="2"}', values: '100x10'}
      - {series: 'tidal_member_recent_failed_requests{job="j", instance="edge", minutes_ago="2"}', values: '50x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TidalRequestsFail}
      - eval_time: 10m
        alertname: TidalRequestsFail
        exp_alerts:
          - exp_labels: {severity: page, job: j}
            exp_annotations: {summary: "30% of the requests to j are failing.", command: tidalctl requests}
      - eval_time: 4m
        alertname: TidalNonVoterReads
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: edge, cause: requests_fail}
            exp_annotations: {summary: "50% of the requests to the non-voter edge are failing.", command: tidalctl status}

  - name: a command contains the member's name
    interval: 1m
    input_series:
      - {series: 'tidal_member_info{job="j", instance="a", member="us-east", version="0.8.0"}', values: '1x5'}
      - {series: 'tidal_member_progress_condition{job="j", instance="a", stage="sync"}', values: '2x5'}
    alert_rule_test:
      - eval_time: 3m
        alertname: TidalStuckMember
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: a, stage: sync}
            exp_annotations: {summary: "us-east (version 0.8.0) is stuck at the sync stage of the write path.", command: tidalctl why us-east}

  - name: replicas have diverged, and writes wait in an outbox
    interval: 1m
    input_series:
      - {series: 'tidal_replica_divergence_unresolved{job="j", instance="a"}', values: '1x10'}
      - {series: 'tidal_outbox_oldest_seconds{job="j", instance="a"}', values: '120x10'}
    alert_rule_test:
      - eval_time: 8m
        alertname: TidalUnresolved
        exp_alerts:
          - exp_labels: {severity: page, job: j}
            exp_annotations: {summary: "The members of j have different data, and no majority agrees.", command: tidalctl verify}
      - eval_time: 8m
        alertname: TidalWritesQueued
        exp_alerts:
          - exp_labels: {severity: ticket, job: j, instance: a}
            exp_annotations: {summary: "a has acknowledged writes that have not reached the leader for 2m 0s.", command: tidalctl explain writes_queued}

  - name: a lasting failure pages in its third minute, as doctor does, and one that spans two minutes does not
    interval: 1m
    input_series:
      - {series: 'tidal_member_recent_requests{job="lasting", minutes_ago="0"}', values: '100x5'}
      - {series: 'tidal_member_recent_failed_requests{job="lasting", minutes_ago="0"}', values: '50x5'}
      - {series: 'tidal_member_recent_requests{job="lasting", minutes_ago="1"}', values: '100x5'}
      - {series: 'tidal_member_recent_failed_requests{job="lasting", minutes_ago="1"}', values: '0 50x4'}
      - {series: 'tidal_member_recent_requests{job="lasting", minutes_ago="2"}', values: '100x5'}
      - {series: 'tidal_member_recent_failed_requests{job="lasting", minutes_ago="2"}', values: '0 0 50x3'}
      - {series: 'tidal_member_recent_requests{job="brief", minutes_ago="0"}', values: '100x5'}
      - {series: 'tidal_member_recent_failed_requests{job="brief", minutes_ago="0"}', values: '50 50 0x3'}
      - {series: 'tidal_member_recent_requests{job="brief", minutes_ago="1"}', values: '100x5'}
      - {series: 'tidal_member_recent_failed_requests{job="brief", minutes_ago="1"}', values: '0 50 50 0x2'}
      - {series: 'tidal_member_recent_requests{job="brief", minutes_ago="2"}', values: '100x5'}
      - {series: 'tidal_member_recent_failed_requests{job="brief", minutes_ago="2"}', values: '0 0 50 50 0 0'}
    alert_rule_test:
      - {eval_time: 105s, alertname: TidalRequestsFail}
      - eval_time: 2m
        alertname: TidalRequestsFail
        exp_alerts:
          - exp_labels: {severity: page, job: lasting}
            exp_annotations: {summary: "50% of the requests to lasting are failing.", command: tidalctl requests}
