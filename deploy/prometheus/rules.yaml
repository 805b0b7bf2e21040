# Generated from ctl/doctor/symptoms.go by go generate ./ctl/doctor.
# Alerts for Tidal. A job of Prometheus is one cluster. "page" stops writes, or is one failure away from that;
# "ticket" can wait until the morning. The annotation "command" is where to look first.
# Summaries look up the names of members, and fall back to the address or the id for a version that exports none. A join in the
# expression would instead drop those members, and would restart an alert with each upgrade.
# The trouble of a non-voter alone is never a page. A member that exports no role counts as a voter.
groups:
  - name: tidal
    rules:
      - alert: TidalNoLeader
        expr: |
          sum by (namespace, job) (tidal_replica_is_leader) == 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.job }} has no leader: it takes no writes.
          command: tidalctl status

      - alert: TidalRequestsFail
        expr: |
          sum by (namespace, job) (rate(tidal_httpd_requests_total{status=~"5..", route!~"GET /readyz.*"}[5m])
              unless on (namespace, job, instance) tidal_member_role{role="non_voter"})
            / sum by (namespace, job) (rate(tidal_httpd_requests_total{route!~"GET /readyz.*"}[5m])
              unless on (namespace, job, instance) tidal_member_role{role="non_voter"}) > 0.05
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.job }} fails {{ $value | humanizePercentage }} of its requests.
          command: tidalctl requests

      - alert: TidalNoneToSpare   # always so in a cluster of one or two voters, or with shards.copies 1: silence it for those
        expr: |
          max by (namespace, job) (tidal_membership_spare_voters) == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            One more failure stops the writes of {{ $labels.job }}, or leaves a shard without a copy.
          command: tidalctl status

      - alert: TidalOtherCluster
        expr: |
          max by (namespace, job) (tidal_peer_other_cluster_members) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.job }} meets another cluster at the address of a member: clients may write to both.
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
            The disk of {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is full: it takes no writes.
          command: tidalctl status

      - alert: TidalShardUnavailable
        expr: |
          max by (namespace, job) (tidal_shard_unavailable) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            No copy of some shards of {{ $labels.job }} responds: feeds and searches lack their items.
          command: tidalctl shards

      - alert: TidalNotMeasured   # a cluster that was there within a day: the other alerts need at least one of its members
        expr: |
          (group by (namespace, job) (last_over_time(tidal_replica_is_leader[1d])) unless group by (namespace, job) (tidal_replica_is_leader))
            or on () absent(tidal_replica_is_leader)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            No member of {{ or $labels.job "any cluster" }} responds to Prometheus.
          command: tidalctl status

      - alert: TidalUnreachable
        expr: |
          max by (namespace, job, peer) (tidal_peer_connected) == 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            No member of {{ $labels.job }} is connected to {{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}member {{ $labels.peer }}{{ end }}.
          command: tidalctl status

      - alert: TidalUnreachable   # one alert for the member that all bad links share, or else one for each end
        expr: |
          tidal_member_links_blamed == 1
        for: 10m
        labels: {severity: ticket, cause: links}
        annotations:
          summary: >-
            Links of {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} are down, are slow, or refuse new connections.
          command: tidalctl status

      - alert: TidalUnreachable   # of the StatefulSet in deploy/kubernetes: its replicas were lowered, and the members were not removed
        expr: |
          count by (namespace) (group by (namespace, peer_name) (tidal_peer_info{peer_name=~"tidal-[0-9]+"}))
            - max by (namespace) (kube_statefulset_replicas{statefulset="tidal"}) > 0
        for: 2m
        labels: {severity: ticket, cause: scaled_down}
        annotations:
          summary: >-
            The cluster in namespace {{ $labels.namespace }} has more members than replicas, and its majority may depend on absent ones. Raise the replicas again, or remove the members with tidalctl members scale.
          command: tidalctl status

      - alert: TidalStuckMember
        expr: |
          tidal_member_progress_condition == 2
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is stuck at the stage {{ $labels.stage }} of a write.
          command: tidalctl why {member}

      - alert: TidalSlowMember   # also a member that is slow and stuck in turns
        expr: |
          tidal_member_progress_condition > 0 unless min_over_time(tidal_member_progress_condition[2m]) == 2
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is much slower than the other members at the stage {{ $labels.stage }} of a write.
          command: tidalctl why {member}

      - alert: TidalRestartsOften   # sees only the starts that a scrape has met
        expr: |
          changes(process_start_time_seconds[10m]) >= 4 and on (namespace, job, instance) tidal_member_role
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} has restarted {{ $value }} times within ten minutes.
          command: tidalctl events

      - alert: TidalKeepsFailing   # a member that crashes is not scraped reliably, and has TidalRestartsOften
        expr: |
          max_over_time(tidal_member_relapses[1m]) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} or its links have failed {{ $value }} times within minutes.
          command: tidalctl why {member}

      - alert: TidalConnectionsFull
        expr: |
          tidal_member_connections_full == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} refuses new clients, because all its connections are in use.
          command: tidalctl requests

      - alert: TidalQuarantined
        expr: |
          tidal_replica_quarantined == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is quarantined ({{ $labels.cause }}) and has not been given new data.
          command: tidalctl quarantine show

      - alert: TidalShardShort
        expr: |
          max by (namespace, job) (tidal_shard_short) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Some shards of {{ $labels.job }} have fewer copies than they should.
          command: tidalctl shards

      - alert: TidalShardDiffers
        expr: |
          max by (namespace, job) (tidal_shard_differs) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Copies of a shard of {{ $labels.job }} differ.
          command: tidalctl verify

      - alert: TidalClockSkew   # by the clocks of all others: of two that differ, the third one tells which is wrong. Half of the round trip is the error of a measurement.
        expr: |
          min by (namespace, job, peer) (abs(tidal_peer_clock_skew_seconds) - (tidal_peer_rtt_seconds / 2 or 0 * tidal_peer_clock_skew_seconds))
          > on (namespace, job) group_left ()
          (max by (namespace, job) (tidal_member_clock_max_drift_seconds) or 0.5 * group by (namespace, job) (tidal_peer_clock_skew_seconds))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The clock of {{ with printf "tidal_peer_info{job=%q,peer=%q}" $labels.job $labels.peer | query -}}
            {{ label "peer_name" (first .) }}{{ else }}member {{ $labels.peer }}{{ end }} of {{ $labels.job }} is wrong by {{ $value | humanizeDuration }}.
          command: tidalctl explain clock_skew

      - alert: TidalBehind   # no write waits for a non-voter, so nothing else shows that one cannot keep up
        expr: |
          max by (namespace, job) (tidal_replica_commit_index) - on (namespace, job) group_right () tidal_replica_applied_index > 1024
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is {{ $value }} entries behind, so reads from it are old.
          command: tidalctl why {member}

      - alert: TidalNonVoterReads   # in the place of TidalDiskFull
        expr: |
          tidal_member_disk_full == 1 and on (namespace, job, instance) tidal_member_role{role="non_voter"}
        for: 1m
        labels: {severity: ticket, cause: disk_full}
        annotations:
          summary: >-
            The disk of the non-voter {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} is full. This affects its clients, not the majority.
          command: tidalctl status

      - alert: TidalNonVoterReads   # in the place of TidalRequestsFail
        expr: |
          sum by (namespace, job, instance) (rate(tidal_httpd_requests_total{status=~"5..", route!~"GET /readyz.*"}[5m]))
            / sum by (namespace, job, instance) (rate(tidal_httpd_requests_total{route!~"GET /readyz.*"}[5m])) > 0.05
            and on (namespace, job, instance) tidal_member_role{role="non_voter"}
        for: 5m
        labels: {severity: ticket, cause: requests_fail}
        annotations:
          summary: >-
            The non-voter {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} fails {{ $value | humanizePercentage }} of its requests.
          command: tidalctl status

      - alert: TidalWritesSlow   # by the longest stage of the leader
        expr: |
          max by (namespace, job) (tidal_member_progress_usual_seconds
              and on (namespace, job, instance) tidal_replica_is_leader == 1) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            One stage of a write takes {{ $value | humanizeDuration }} in {{ $labels.job }}.
          command: tidalctl explain writes_slow

      - alert: TidalFeedExpired
        expr: |
          max by (namespace, job, feed) (tidal_feed_state{state="expired"}) == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The change feed {{ $labels.feed }} of {{ $labels.job }} has expired: its consumer has missed changes, and must begin again with a snapshot.
          command: tidalctl feeds list

      - alert: TidalFeedFailing
        expr: |
          max by (namespace, job, feed) (tidal_feed_state{state=~"failing|failed"}) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The change feed {{ $labels.feed }} of {{ $labels.job }} is failing: its consumer reports an error, or a member cannot read it.
          command: tidalctl feeds list

      - alert: TidalFeedExpiring
        expr: |
          max by (namespace, job, feed) (tidal_feed_expiring) == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The change feed {{ $labels.feed }} of {{ $labels.job }} is about to expire. Let its consumer catch up, or raise feeds.retain_bytes.
          command: tidalctl feeds list

      - alert: TidalFeedBehind
        expr: |
          max by (namespace, job, feed) (tidal_feed_checkpoint_lag_seconds) > 600 unless on (namespace, job, feed) tidal_feed_state{state="paused"}
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The change feed {{ $labels.feed }} of {{ $labels.job }} has changes that its consumer has not confirmed for over ten minutes.
          command: tidalctl feeds list

      - alert: TidalDiskFillsInADay
        expr: |
          predict_linear(tidal_member_disk_free_bytes[6h], 86400) < tidal_member_disk_reserve_bytes
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: >-
            The disk of {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} will be full within a day.
          command: tidalctl status

      - alert: TidalLimitNear
        expr: |
          100 * max by (namespace, job, limit) (tidal_member_limit_used_ratio{limit!~"collections|hub_clusters"}) > 80
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.job }} is near its limit of {{ $labels.limit }}.
          command: tidalctl explain limit_near

      - alert: TidalReadsLackMemory
        expr: |
          tidal_member_read_memory_short_seconds / 60 > 2
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: >-
            Reads on {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} lack memory. Raise its memory limit, or state.columns.
          command: tidalctl explain reads_lack_memory

      - alert: TidalErasureOverdue
        expr: |
          max by (namespace, job, cause) (tidal_member_erasure_overdue) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ $labels.job }} keeps a deleted user beyond replication.erase_within; the cause is: {{ $labels.cause }}. tidalctl doctor has the details.
          command: tidalctl explain erasure_overdue

      - alert: TidalReloadFailed
        expr: |
          tidal_auth_reload_failed == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} cannot use its changed {{ $labels.what }}, and uses the previous one. Its log says why.
          command: tidalctl explain reload_failed

      - alert: TidalSnapshotFails
        expr: |
          increase(tidal_snapshot_stage_failures_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: >-
            {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} has failed to make a snapshot within the last hour.
          command: tidalctl explain snapshot_fails

      - alert: TidalCertificateExpires   # members of earlier releases have only the second metric
        expr: |
          0 < (tidal_auth_chain_expiry_timestamp_seconds or tidal_auth_certificate_expiry_timestamp_seconds) < time() + 1209600
            unless tidal_auth_chain_expiry_timestamp_seconds - time()
              >= (tidal_auth_chain_expiry_timestamp_seconds - tidal_auth_chain_start_timestamp_seconds) / 4
        labels: {severity: ticket}
        annotations:
          summary: >-
            The certificate of {{ with printf "tidal_member_info{job=%q,instance=%q}" $labels.job $labels.instance | query -}}
            {{ label "member" (first .) }} (version {{ label "version" (first .) }}){{ else }}{{ $labels.instance }}{{ end }} expires within two weeks. A new file is used without a restart.
          command: tidalctl explain certificate_expires

      - alert: TidalHubNotCopied   # only members that copy MySQL have this metric, and only the leader reads
        expr: |
          time() - max by (namespace, job) (tidal_events_poll_timestamp_seconds) > 60 +
          (max by (namespace, job) (tidal_events_poll_interval_seconds) or 0 * group by (namespace, job) (tidal_events_poll_timestamp_seconds))
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The event hub of {{ $labels.job }} has read nothing from MySQL for {{ $value | humanizeDuration }}, and shows an old state. The log of its leader says why.
          command: tidalctl fleet status

      - alert: TidalBackupAge   # of the CronJob in deploy/kubernetes; kube-state-metrics has these metrics
        expr: |
          time() - (kube_cronjob_status_last_successful_time{cronjob="tidal-backup"}
            or kube_cronjob_created{cronjob="tidal-backup"}) > 93600
        labels: {severity: ticket}
        annotations:
          summary: >-
            The last backup in namespace {{ $labels.namespace }} was saved {{ $value | humanizeDuration }} ago. The log of its job says why.
          command: tidalctl backup save {store}

      - alert: TidalRecoveryPoint   # of the Deployment in deploy/kubernetes: it has no pod, or no member has sent it any log
        expr: |
          max by (namespace) (kube_deployment_spec_replicas{deployment="tidal-backup-follow"}) > 0
          and on (namespace) (
            max by (namespace) (kube_deployment_status_replicas_available{deployment="tidal-backup-follow"}) == 0
            or count by (namespace) (tidal_member_info)
              unless sum by (namespace) (rate(tidal_httpd_requests_total{route=~"GET /cluster/snapshot.*", status="200"}[2m])) > 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: >-
            The log of the cluster in namespace {{ $labels.namespace }} is not being copied. The log of the Deployment that runs backup follow says why.
          command: tidalctl backup follow {store}

      - alert: TidalRecoveryPoint   # of a backup follower with --metrics-addr, anywhere; a sample may be a minute old. The value of one that is dead ages like that of one that cannot write. After a day only the name of its job shows that it is missing, so that name should end with tidal-backup-follow.
        expr: |
          time() - max by (namespace, job) (last_over_time(tidal_backup_recovery_point_timestamp_seconds[1d])) > 60 + 60
          or max by (namespace, job) (up{job=~".*tidal-backup-follow"}) == 0
        for: 5m
        labels: {severity: ticket, source: follower}
        annotations:
          summary: >-
            The backup store of {{ $labels.job }} lacks the latest writes: the backup follower is down, or cannot copy the log. Its log says why.
          command: tidalctl backup follow {store}

      - alert: TidalBackupsStopped   # a member that has missed a report fetches it from the others within 5 minutes
        expr: |
          time() - (max by (namespace, job) (tidal_member_backup_due_timestamp_seconds) > 0) > 0
        for: 10m
        labels: {severity: ticket, kind: full}
        annotations:
          summary: >-
            The job that saves the backups of {{ $labels.job }} has missed one.
          command: tidalctl explain backups_stopped

      - alert: TidalBackupsStopped
        expr: |
          time() - (max by (namespace, job) (tidal_member_backup_log_due_timestamp_seconds) > 0) > 60
        for: 10m
        labels: {severity: ticket, kind: log}
        annotations:
          summary: >-
            The backup follower of {{ $labels.job }} has stopped, or cannot copy the log.
          command: tidalctl explain backups_stopped
