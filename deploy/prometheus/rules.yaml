# Generated from ctl/doctor/symptoms.go by go generate ./ctl/doctor.
# Alerting rules for Tidal. Each Prometheus job is one cluster. Severity "page" means that writes have stopped or are one failure
# away from stopping; "ticket" can wait until the morning. The "command" annotation shows where to look first.
# Summaries look up member names, and fall back to the address or id for versions that do not export a name. A join in the
# expression would drop those members instead, and would reset the alert on every upgrade.
# A problem that affects only a non-voter never pages. A member that does not export a role counts as a voter.
groups:
  - name: tidal
    interval: 5s   # with the default of 1m, TidalWritesStopped could not page within 30s
    rules:
      - alert: TidalNoLeader
        expr: |
          max by (namespace, job) (tidal_member_has_leader) == 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.job }} has no leader and is not accepting writes.
          command: tidalctl status

      - alert: TidalWritesStopped   # has no "for" clause, because the metric is already a duration. A follower's value may be outdated, so it counts only while there is no leader.
        expr: |
          (
            min by (namespace, job) (tidal_member_outage_seconds and on (namespace, job, instance) tidal_replica_is_leader == 1)
            or min by (namespace, job) (tidal_member_outage_seconds) and max by (namespace, job) (tidal_member_has_leader) == 0
          ) > 8
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.job }} has not been able to commit writes for {{ $value | humanizeDuration }}.
          command: tidalctl status

      - alert: TidalRequestsFail
        expr: |
          sum by (namespace, job) (tidal_member_recent_failed_requests unless on (namespace, job, instance) tidal_member_role{role="non_voter"})
            / sum by (namespace, job) (tidal_member_recent_requests unless on (namespace, job, instance) tidal_member_role{role="non_voter"})
          and (
            count by (namespace, job) (
              100 * sum by (namespace, job, minutes_ago) (tidal_member_recent_failed_requests unless on (namespace, job, instance) tidal_member_role{role="non_voter"})
              > 5 * sum by (namespace, job, minutes_ago) (tidal_member_recent_requests unless on (namespace, job, instance) tidal_member_role{role="non_voter"})) > 2
            or count by (namespace, job) (
              100 * sum by (namespace, job, minutes_ago) (tidal_member_recent_failed_requests{minutes_ago=~"[0-1]"} unless on (namespace, job, instance) tidal_member_role{role="non_voter"})
              > 5 * sum by (namespace, job, minutes_ago) (tidal_member_recent_requests unless on (namespace, job, instance) tidal_member_role{role="non_voter"})) == 2)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the requests to {{ $labels.job }} are failing.
          command: tidalctl requests

      - alert: TidalNoneToSpare   # always fires for a cluster with one or two voters, or with shards.copies 1, so silence it there
        expr: |
          max by (namespace, job) (tidal_membership_spare_voters) == 0
            unless (max by (namespace, job) (tidal_member_has_leader) == 1 unless max by (namespace, job) (tidal_replica_is_leader) == 1)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            One more failure would stop writes to {{ $labels.job }} or leave a shard without a replica.
          command: tidalctl status

      - alert: TidalOtherCluster
        expr: |
          max by (namespace, job) (tidal_peer_other_cluster_members) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.job }} has found another cluster at a member's address. Clients may be writing to both.
          command: tidalctl explain other_cluster

      - alert: TidalUnresolved
        expr: |
          max by (namespace, job) (tidal_replica_divergence_unresolved) == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            The members of {{ $labels.job }} have different data, and no majority agrees.
          command: tidalctl verify

      - alert: TidalDiskFull
        expr: |
          tidal_member_disk_full == 1 unless on (namespace, job, instance) tidal_member_role{role="non_voter"}
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            The disk on {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is full, so the member is not accepting writes.
          command: tidalctl status

      - alert: TidalShardUnavailable
        expr: |
          max by (namespace, job) (tidal_shard_unavailable) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            Some shards of {{ $labels.job }} have no available replica, so feeds and searches omit their items.
          command: tidalctl shards

      - alert: TidalNotMeasured   # covers clusters seen within the last day; the other alerts need at least one member to be scraped
        expr: |
          (group by (namespace, job) (last_over_time(tidal_replica_is_leader[1d])) unless group by (namespace, job) (tidal_replica_is_leader))
            or on () absent(tidal_replica_is_leader)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            No member of {{ or $labels.job "any cluster" }} responds to Prometheus.
          command: tidalctl status

      - alert: TidalUnreachable   # ignores a removed member that only stale rosters still list
        expr: |
          max by (namespace, job, peer) (tidal_peer_connected) == 0
            and on (namespace, job, peer) (tidal_peer_connected unless on (namespace, job, instance) (
              (tidal_member_has_leader == 0 or tidal_replica_quarantined == 1) and on (namespace, job) tidal_member_has_leader == 1))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            No member of {{ $labels.job }} is connected to {{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}member {{ $labels.peer }}{{ end }}.
          command: tidalctl status

      - alert: TidalUnreachable   # fires once for the member that all bad links have in common, or otherwise once for each end
        expr: |
          tidal_member_links_blamed == 1
        for: 10m
        labels: {severity: ticket, cause: links}
        annotations:
          summary: >-
            Network links to {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} are down, slow or refusing new connections.
          command: tidalctl status

      - alert: TidalUnreachable   # for the StatefulSet in deploy/kubernetes, when it was scaled down without removing the members
        expr: |
          count by (namespace) (group by (namespace, peer_name) (
            tidal_peer_info{peer_name=~"tidal-[0-9]+"} unless on (namespace, job, instance) (
              (tidal_member_has_leader == 0 or tidal_replica_quarantined == 1) and on (namespace, job) tidal_member_has_leader == 1)))
            - max by (namespace) (kube_statefulset_replicas{statefulset="tidal"}) > 0
        for: 2m
        labels: {severity: ticket, cause: scaled_down}
        annotations:
          summary: >-
            The cluster in namespace {{ $labels.namespace }} has more members than pods, and its quorum may depend on the missing ones. Scale the StatefulSet back up, or remove the members with tidalctl members scale.
          command: tidalctl status

      - alert: TidalStuckMember
        expr: |
          tidal_member_progress_condition == 2
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is stuck at the {{ $labels.stage }} stage of the write path.
          command: >-
            tidalctl why {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }}{{ else }}NAME{{ end }}

      - alert: TidalStuckMember   # comes from the leader, because a follower behind a congested link does not learn how late it is
        expr: |
          max by (namespace, job, peer) (tidal_peer_replication_stuck) == 1
          unless on (namespace, job, peer) label_replace(
            tidal_member_info and on (namespace, job, instance) tidal_member_progress_condition == 2, "peer", "$1", "member_id", "(.+)")
        for: 1m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: >-
            {{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}member {{ $labels.peer }}{{ end }} is stuck at the replicate stage of the write path.
          command: >-
            tidalctl why {{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}NAME{{ end }}

      - alert: TidalSlowMember   # also covers a member that alternates between slow and stuck
        expr: |
          tidal_member_progress_condition > 0 unless min_over_time(tidal_member_progress_condition[2m]) == 2
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is much slower than the other members at the {{ $labels.stage }} stage of the write path.
          command: >-
            tidalctl why {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }}{{ else }}NAME{{ end }}

      - alert: TidalRestartsOften   # counts only the restarts that a scrape has observed
        expr: |
          changes(process_start_time_seconds[10m]) >= 4 and on (namespace, job, instance) tidal_member_role
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} has restarted {{ $value }} times within ten minutes.
          command: tidalctl events

      - alert: TidalKeepsFailing   # a crashing member is not scraped reliably, so TidalRestartsOften covers it
        expr: |
          max_over_time(tidal_member_relapses[1m]) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} or its links have failed {{ $value }} times within minutes.
          command: >-
            tidalctl why {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }}{{ else }}NAME{{ end }}

      - alert: TidalConnectionsFull
        expr: |
          tidal_member_connections_full == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is refusing new clients because it has reached its connection limit.
          command: tidalctl requests

      - alert: TidalQuarantined
        expr: |
          tidal_replica_quarantined == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is quarantined ({{ $labels.cause }}) and has not been reseeded.
          command: tidalctl quarantine show

      - alert: TidalShardShort
        expr: |
          max by (namespace, job) (tidal_shard_short) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Some shards of {{ $labels.job }} are under-replicated.
          command: tidalctl shards

      - alert: TidalShardDiffers
        expr: |
          max by (namespace, job) (tidal_shard_differs) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The replicas of a shard in {{ $labels.job }} differ.
          command: tidalctl verify

      - alert: TidalClockSkew   # compares with all other clocks, because it takes a third clock to tell which of two is wrong. A member's own measurements count too, since the third member may not be scraped. The measurement error is half the round-trip time.
        expr: |
          min by (namespace, job, peer) (abs(tidal_peer_clock_skew_seconds) - (tidal_peer_rtt_seconds / 2 or 0 * tidal_peer_clock_skew_seconds))
            > on (namespace, job) group_left () (max by (namespace, job) (tidal_member_clock_max_drift_seconds) or 0.5 * group by (namespace, job) (tidal_peer_clock_skew_seconds))
          unless on (namespace, job, peer) label_replace(
            tidal_member_info and on (namespace, job, instance) (
              abs(tidal_peer_clock_skew_seconds) - (tidal_peer_rtt_seconds / 2 or 0 * tidal_peer_clock_skew_seconds)
              <= on (namespace, job) group_left () (max by (namespace, job) (tidal_member_clock_max_drift_seconds) or 0.5 * group by (namespace, job) (tidal_peer_clock_skew_seconds))),
            "peer", "$1", "member_id", "(.+)")
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The clock on {{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}member {{ $labels.peer }}{{ end }} in {{ $labels.job }} is off by {{ $value | humanizeDuration }}.
          command: tidalctl explain clock_skew

      - alert: TidalBehind   # writes never wait for a non-voter, so this is the only sign that it cannot keep up
        expr: |
          max by (namespace, job) (tidal_replica_commit_index) - on (namespace, job) group_right () tidal_replica_applied_index > 1024
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is {{ $value }} entries behind, so reads from it are stale.
          command: >-
            tidalctl why {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }}{{ else }}NAME{{ end }}

      - alert: TidalNonVoterReads   # replaces TidalDiskFull for non-voters
        expr: |
          tidal_member_disk_full == 1 and on (namespace, job, instance) tidal_member_role{role="non_voter"}
        for: 1m
        labels: {severity: ticket, cause: disk_full}
        annotations:
          summary: >-
            The disk on the non-voter {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is full. This affects its clients, but not quorum.
          command: tidalctl status

      - alert: TidalNonVoterReads   # replaces TidalRequestsFail for non-voters
        expr: |
          sum by (namespace, job, instance) (tidal_member_recent_failed_requests and on (namespace, job, instance) tidal_member_role{role="non_voter"})
            / sum by (namespace, job, instance) (tidal_member_recent_requests and on (namespace, job, instance) tidal_member_role{role="non_voter"})
          and (
            count by (namespace, job, instance) (
              100 * sum by (namespace, job, instance, minutes_ago) (tidal_member_recent_failed_requests and on (namespace, job, instance) tidal_member_role{role="non_voter"})
              > 5 * sum by (namespace, job, instance, minutes_ago) (tidal_member_recent_requests and on (namespace, job, instance) tidal_member_role{role="non_voter"})) > 2
            or count by (namespace, job, instance) (
              100 * sum by (namespace, job, instance, minutes_ago) (tidal_member_recent_failed_requests{minutes_ago=~"[0-1]"} and on (namespace, job, instance) tidal_member_role{role="non_voter"})
              > 5 * sum by (namespace, job, instance, minutes_ago) (tidal_member_recent_requests and on (namespace, job, instance) tidal_member_role{role="non_voter"})) == 2)
        for: 1m
        labels: {severity: ticket, cause: requests_fail}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the requests to the non-voter {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} are failing.
          command: tidalctl status

      - alert: TidalWritesSlow   # based on the leader's slowest stage
        expr: |
          max by (namespace, job) (tidal_member_progress_usual_seconds
              and on (namespace, job, instance) tidal_replica_is_leader == 1) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            One stage of a write takes {{ $value | humanizeDuration }} in {{ $labels.job }}.
          command: tidalctl explain writes_slow

      - alert: TidalWritesQueued
        expr: |
          tidal_outbox_oldest_seconds > 60
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.instance }} has acknowledged writes that have not reached the leader for {{ $value | humanizeDuration }}.
          command: tidalctl explain writes_queued

      - alert: TidalFeedExpired
        expr: |
          max by (namespace, job, feed) (tidal_feed_state{state="expired"}) == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The change feed {{ $labels.feed }} in {{ $labels.job }} has expired. Its consumer has missed changes and must start over from a snapshot.
          command: tidalctl feeds list

      - alert: TidalFeedFailing
        expr: |
          max by (namespace, job, feed) (tidal_feed_state{state=~"failing|failed"}) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The change feed {{ $labels.feed }} in {{ $labels.job }} is failing: its consumer reports an error, or a member cannot read it.
          command: tidalctl feeds list

      - alert: TidalFeedExpiring
        expr: |
          max by (namespace, job, feed) (tidal_feed_expiring) == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The change feed {{ $labels.feed }} in {{ $labels.job }} is about to expire. Let its consumer catch up, or raise feeds.retain_bytes.
          command: tidalctl feeds list

      - alert: TidalFeedBehind
        expr: |
          max by (namespace, job, feed) (tidal_feed_checkpoint_lag_seconds) > 600 unless on (namespace, job, feed) tidal_feed_state{state="paused"}
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The consumer of the change feed {{ $labels.feed }} in {{ $labels.job }} is more than ten minutes behind.
          command: tidalctl feeds list

      - alert: TidalDiskFillsInADay
        expr: |
          predict_linear(tidal_member_disk_free_bytes[6h], 86400) < tidal_member_disk_reserve_bytes
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: >-
            The disk on {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} will be full within a day.
          command: tidalctl status

      - alert: TidalLimitNear
        expr: |
          100 * max by (namespace, job, limit) (tidal_member_limit_used_ratio{limit!~"collections|hub_clusters"}) > 80
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.job }} is near its limit on {{ $labels.limit }}.
          command: tidalctl explain limit_near

      - alert: TidalReadsLackMemory
        expr: |
          tidal_member_read_memory_short_seconds / 60 > 2
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Reads on {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} need more memory. Raise its memory limit or state.columns.
          command: tidalctl explain reads_lack_memory

      - alert: TidalErasureOverdue
        expr: |
          max by (namespace, job, cause) (tidal_member_erasure_overdue) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.job }} has retained a deleted user for longer than replication.erase_within (cause: {{ $labels.cause }}). Run tidalctl doctor for details.
          command: tidalctl explain erasure_overdue

      - alert: TidalReloadFailed
        expr: |
          tidal_auth_reload_failed == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} cannot reload its {{ $labels.what }} and is still using the previous version. See its log for the reason.
          command: tidalctl explain reload_failed

      - alert: TidalSnapshotFails
        expr: |
          increase(tidal_snapshot_stage_failures_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} failed to create a snapshot within the last hour.
          command: tidalctl explain snapshot_fails

      - alert: TidalCertificateExpires
        expr: |
          0 < tidal_auth_chain_expiry_timestamp_seconds < time() + 1209600
            unless tidal_auth_chain_expiry_timestamp_seconds - time()
              >= (tidal_auth_chain_expiry_timestamp_seconds - tidal_auth_chain_start_timestamp_seconds) / 4
        labels: {severity: ticket}
        annotations:
          summary: >-
            The certificate on {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} expires within two weeks. You can replace the file without a restart.
          command: tidalctl explain certificate_expires

      - alert: TidalHubNotCopied   # only members that copy from MySQL export this metric, and only the leader polls
        expr: |
          time() - max by (namespace, job) (tidal_events_poll_timestamp_seconds) > 60 +
          (max by (namespace, job) (tidal_events_poll_interval_seconds) or 0 * group by (namespace, job) (tidal_events_poll_timestamp_seconds))
          unless (max by (namespace, job) (tidal_member_has_leader) == 1 unless max by (namespace, job) (tidal_replica_is_leader) == 1)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The event hub in {{ $labels.job }} has not read from MySQL for {{ $value | humanizeDuration }}, so its data is stale. See the leader's log for the reason.
          command: tidalctl fleet status

      - alert: TidalBackupAge   # a backup is overdue, and no other store has a recent one either
        expr: |
          time() - (max by (namespace, job) (tidal_member_backup_saved_timestamp_seconds) > 0) > 93600
          and time() - (max by (namespace, job) (tidal_member_backup_due_timestamp_seconds) > 0) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The last full backup of {{ $labels.job }} was saved {{ $value | humanizeDuration }} ago.
          command: tidalctl backup save STORE

      - alert: TidalRecoveryPoint   # for a backup agent or follower that runs with --metrics-addr; a sample may be a minute old. The value ages in the same way whether the follower is dead or cannot write. After a day, a missing follower can only be detected by its job name, which should therefore end with tidal-backup-follow.
        expr: |
          time() - max by (namespace, job) (last_over_time(tidal_backup_recovery_point_timestamp_seconds[1d])) > 60 + 60
            unless on (namespace) max by (namespace) (tidal_member_backup_log_due_timestamp_seconds) == 0
          or max by (namespace, job) (up{job=~".*tidal-backup-follow"}) == 0
        for: 5m
        labels: {severity: ticket, source: follower}
        annotations:
          summary: >-
            The backup store for {{ $labels.job }} is missing the latest writes: the backup follower is down or cannot copy the log. See its output for the reason.
          command: tidalctl backup follow STORE

      - alert: TidalBackupsStopped   # a member that has missed a report fetches it from the others within 5 minutes
        expr: |
          time() - (max by (namespace, job) (tidal_member_backup_due_timestamp_seconds) > 0) > 0
        for: 10m
        labels: {severity: ticket, kind: full}
        annotations:
          summary: >-
            A scheduled full backup of {{ $labels.job }} was missed.
          command: tidalctl explain backups_stopped

      - alert: TidalBackupsStopped
        expr: |
          time() - (max by (namespace, job) (tidal_member_backup_log_due_timestamp_seconds) > 0) > 60
        for: 10m
        labels: {severity: ticket, kind: log}
        annotations:
          summary: >-
            The log of {{ $labels.job }} is not reaching one of its backup stores.
          command: tidalctl explain backups_stopped

      - alert: TidalBackupsStopped   # the median ignores a member that has missed the agents' reports
        expr: |
          quantile by (namespace, job) (0.5, tidal_member_backup_failing_stores) > 0
        for: 10m
        labels: {severity: ticket, kind: agent}
        annotations:
          summary: >-
            A backup store of {{ $labels.job }} has no agent, or its agent cannot save or prune.
          command: tidalctl explain backups_stopped

      - alert: TidalBackupsStopped
        expr: |
          max by (namespace, job) (tidal_member_backup_paused_stores) > 0
        for: 26h
        labels: {severity: ticket, kind: paused}
        annotations:
          summary: >-
            The backups of {{ $labels.job }} have been paused since it was restored.
          command: tidalctl explain backups_stopped

      - alert: TidalNotScraped   # TidalUnreachable covers a member that is down
        expr: |
          group by (namespace, job, peer) (tidal_peer_connected == 1)
            unless on (namespace, job, peer) label_replace(tidal_member_info, "peer", "$1", "member_id", "(.+)")
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Prometheus does not scrape {{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}member {{ $labels.peer }}{{ end }} in {{ $labels.job }}, so some alerts cannot fire.
          command: tidalctl explain not_scraped
