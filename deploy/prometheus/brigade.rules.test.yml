# promtool test rules brigade.rules.test.yml
rule_files:
  - brigade.rules.yml

evaluation_interval: 30s

tests:
  - name: a node goes down and comes back
    interval: 30s
    input_series:
      - series: 'up{job="brigade", instance="a:7460", cluster="main"}'
        values: "1x40"
      - series: 'up{job="brigade", instance="b:7460", cluster="main"}'
        values: "1 1 0x8 1x20"
      - series: 'brigade_members{instance="a:7460", cluster="main", state="dead"}'
        values: "0 0 1x14 0x20"
    alert_rule_test:
      - {eval_time: 2m, alertname: BrigadeNodeDown, exp_alerts: []}
      - eval_time: 4m
        alertname: BrigadeNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: brigade, instance: "b:7460", cluster: main}
            exp_annotations:
              summary: "Node b:7460 is down"
              description: "Its tasks are reassigned within 15 s. Check the process and its log. All work stops if a majority of the voters is down."
      - {eval_time: 6m, alertname: BrigadeNodeDown, exp_alerts: []}
      - {eval_time: 4m, alertname: BrigadeMemberDead, exp_alerts: []}
      - eval_time: 7m
        alertname: BrigadeMemberDead
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main}
            exp_annotations:
              summary: "Unreachable nodes in the cluster: 1"
              description: "Run brigade ctl status --machine to list them. Restart them, or remove them with brigade node rm."

  - name: no-leader alert fires only while no node knows a leader
    interval: 30s
    input_series:
      - series: 'brigade_raft_has_leader{instance="a:7460", cluster="main"}'
        values: "1x4 0x12"
      - series: 'brigade_raft_has_leader{instance="b:7460", cluster="main"}'
        values: "1x8 0x8"
      - series: 'brigade_raft_term{instance="a:7460", cluster="main"}'
        values: "1 1 2 2 3 4 5x10"
    alert_rule_test:
      - {eval_time: 4m, alertname: BrigadeNoLeader, exp_alerts: []}
      - eval_time: 6m
        alertname: BrigadeNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, cluster: main}
            exp_annotations:
              summary: "The cluster has no leader"
              description: "No reachable node knows a leader. Nothing is copied until a majority of the voters can reach each other."
      - {eval_time: 2m, alertname: BrigadeLeaderUnstable, exp_alerts: []}
      - eval_time: 5m
        alertname: BrigadeLeaderUnstable
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main}
            exp_annotations:
              summary: "The leader changed 4 times in 15 minutes"
              description: "Likely causes are slow disks, packet loss or CPU starvation. See brigade_raft_commit_duration_seconds."

  - name: commits are slow and a node lags behind
    interval: 30s
    input_series:
      - series: 'brigade_raft_commit_duration_seconds_bucket{instance="a:7460", cluster="main", le="1"}'
        values: "0x60"
      - series: 'brigade_raft_commit_duration_seconds_bucket{instance="a:7460", cluster="main", le="5"}'
        values: "0+10x60"
      - series: 'brigade_raft_commit_duration_seconds_bucket{instance="a:7460", cluster="main", le="+Inf"}'
        values: "0+10x60"
      - series: 'brigade_raft_commit_index{instance="a:7460", cluster="main"}'
        values: "5000x60"
      - series: 'brigade_raft_applied_index{instance="a:7460", cluster="main"}'
        values: "5000x10 3000x30 5000x20"
    alert_rule_test:
      - {eval_time: 5m, alertname: BrigadeCommitsSlow, exp_alerts: []}
      - eval_time: 15m
        alertname: BrigadeCommitsSlow
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main}
            exp_annotations:
              summary: "Raft commits take 4.96s (99th percentile)"
              description: "A node's data disk or the network between the nodes is slow."
      - {eval_time: 8m, alertname: BrigadeStateBehind, exp_alerts: []}
      - eval_time: 12m
        alertname: BrigadeStateBehind
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, instance: "a:7460"}
            exp_annotations:
              summary: "Node a:7460 is 2000 log entries behind"
              description: "The node is short of CPU, or its disk is slow."

  - name: jobs are sick and recover, and one node has a stale state
    interval: 1m
    input_series:
      - series: 'brigade_raft_is_leader{instance="a:7460", cluster="main"}'
        values: "1x40"
      - series: 'brigade_raft_is_leader{instance="b:7460", cluster="main"}'
        values: "0x40"
      - series: 'brigade_job_condition{instance="a:7460", cluster="main", job_id="photos", condition="blocked"}'
        values: "_x5 1x10 stale"
      - series: 'brigade_job_condition{instance="b:7460", cluster="main", job_id="photos", condition="blocked"}'
        values: "1x40"
      - series: 'brigade_job_condition{instance="a:7460", cluster="main", job_id="logs", condition="failing"}'
        values: "_x5 1x10 stale"
      - series: 'brigade_job_condition{instance="a:7460", cluster="main", job_id="nightly", condition="overdue"}'
        values: "_x5 1x10 stale"
      - series: 'brigade_job_condition{instance="a:7460", cluster="main", job_id="large", condition="ok"}'
        values: "1x40"
    alert_rule_test:
      - {eval_time: 3m, alertname: BrigadeJobStalled, exp_alerts: []}
      - eval_time: 10m
        alertname: BrigadeJobStalled
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: photos, condition: blocked}
            exp_annotations:
              summary: "Job photos is blocked"
              description: "The job is making no progress. Run brigade ctl status photos to see the cause and the remedy."
      - eval_time: 10m
        alertname: BrigadeJobFailed
        exp_alerts:
          - exp_labels: {severity: critical, cluster: main, job_id: logs}
            exp_annotations:
              summary: "Job logs is failing"
              description: "No pass has succeeded since it failed. To list the errors, run brigade ctl errors --jobID=logs."
      - eval_time: 10m
        alertname: BrigadeJobOverdue
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: nightly}
            exp_annotations:
              summary: "Job nightly is overdue"
              description: "A pass is late. Run brigade ctl status nightly to see the cause and the remedy."
      - {eval_time: 10m, alertname: BrigadeWatchLagging, exp_alerts: []}
      - {eval_time: 20m, alertname: BrigadeJobStalled, exp_alerts: []}
      - {eval_time: 20m, alertname: BrigadeJobFailed, exp_alerts: []}
      - {eval_time: 20m, alertname: BrigadeJobOverdue, exp_alerts: []}

  - name: objects and requests fail; not-found responses do not count
    interval: 1m
    input_series:
      - series: 'brigade_store_requests_total{instance="a:7460", cluster="main", endpoint="s3://photos", operation="put", outcome="ok"}'
        values: "0+90x40"
      - series: 'brigade_store_requests_total{instance="a:7460", cluster="main", endpoint="s3://photos", operation="put", outcome="throttled"}'
        values: "0+10x40"
      - series: 'brigade_store_requests_total{instance="a:7460", cluster="main", endpoint="file", operation="stat", outcome="not_found"}'
        values: "0+90x40"
      - series: 'brigade_store_requests_total{instance="a:7460", cluster="main", endpoint="file", operation="stat", outcome="ok"}'
        values: "0+10x40"
      - series: 'brigade_job_objects_total{instance="a:7460", cluster="main", job_id="photos", outcome="failed"}'
        values: "0 30 40x40"
      - series: 'brigade_job_objects_total{instance="a:7460", cluster="main", job_id="photos", outcome="copied"}'
        values: "0 900 900x40"
      - series: 'brigade_job_objects_total{instance="b:7460", cluster="main", job_id="photos", outcome="copied"}'
        values: "0 900 900x40"
      - series: 'brigade_job_objects_total{instance="a:7460", cluster="main", job_id="logs", outcome="failed"}'
        values: "0 30 40x40"
      - series: 'brigade_job_objects_total{instance="a:7460", cluster="main", job_id="logs", outcome="copied"}'
        values: "0 90000 90000x40"
    alert_rule_test:
      - eval_time: 20m
        alertname: BrigadeJobErrorShare
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: photos}
            exp_annotations:
              summary: "More than 1% of the objects in job photos have failed"
              description: "40 objects have failed. See brigade_job_failures_total for the error classes."
      - eval_time: 20m
        alertname: BrigadeStoreErrors
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, endpoint: "s3://photos"}
            exp_annotations:
              summary: "10% of the requests to s3://photos are failing"
              description: "Temporary errors are retried. See brigade_store_requests_total for the error classes. If requests are throttled, lower --concurrency or limits.bandwidth."

  - name: notifications cannot be delivered
    interval: 5m
    input_series:
      - series: 'brigade_notices_oldest_timestamp_seconds{instance="a:7460", cluster="main"}'
        values: "0x400"
      - series: 'brigade_notices_dropped_total{instance="a:7460", cluster="main"}'
        values: "0x11 5x389"
      - series: 'brigade_notice_deliveries_total{instance="a:7460", cluster="main", receiver="mail", outcome="failed"}'
        values: "0 0+3x399"
      - series: 'brigade_notice_deliveries_total{instance="a:7460", cluster="main", receiver="slack", outcome="told"}'
        values: "0+1x400"
    alert_rule_test:
      - {eval_time: 24h, alertname: BrigadeOutboxStuck, exp_alerts: []}
      - eval_time: 26h
        alertname: BrigadeOutboxStuck
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main}
            exp_annotations:
              summary: "A notification has been queued for 1d 2h 0m 0s"
              description: "This is longer than the maximum digest interval, so a recipient is unreachable. See the leader's log for the cause."
      - eval_time: 1h
        alertname: BrigadeNoticesDropped
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main}
            exp_annotations:
              summary: "Notifications were dropped because the queue is full"
              description: "See brigade_notices_waiting for the kinds of queued notifications."
      - {eval_time: 5h, alertname: BrigadeNoticesDropped, exp_alerts: []}
      - eval_time: 1h
        alertname: BrigadeNoticesFailing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, receiver: mail}
            exp_annotations:
              summary: "Notifications via mail are failing"
              description: "See the leader's log for the cause. Delivery is retried for three days."

  - name: a disk fills up, a segment has one copy, nodes run two versions
    interval: 1m
    input_series:
      - series: 'brigade_disk_free_bytes{instance="a:7460", cluster="main"}'
        values: "4294967296x10 1073741824x30 104857600x80"
      - series: 'brigade_disk_size_bytes{instance="a:7460", cluster="main"}'
        values: "1099511627776x120"
      - series: 'brigade_disk_low{instance="a:7460", cluster="main"}'
        values: "0x40 1x80"
      - series: 'brigade_spool_single_copies{instance="a:7460", cluster="main"}'
        values: "2x120"
      - series: 'brigade_members{instance="a:7460", cluster="main", state="alive"}'
        values: "3x120"
      - series: 'brigade_spool_single_copies{instance="alone:7460", cluster="other"}'
        values: "2x120"
      - series: 'brigade_members{instance="alone:7460", cluster="other", state="alive"}'
        values: "1x120"
      - series: 'brigade_build_info{instance="a:7460", cluster="main", version="0.3.0", goversion="go1.26"}'
        values: "1x120"
      - series: 'brigade_build_info{instance="b:7460", cluster="main", version="0.4.0", goversion="go1.26"}'
        values: "1x120"
    alert_rule_test:
      - {eval_time: 15m, alertname: BrigadeDiskFilling, exp_alerts: []}
      - eval_time: 30m
        alertname: BrigadeDiskFilling
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, instance: "a:7460"}
            exp_annotations:
              summary: "1GiB of the disk of a:7460 is free"
              description: "The node releases its tasks when free space falls below 256 MiB."
      - {eval_time: 40m, alertname: BrigadeDiskLow, exp_alerts: []}
      - eval_time: 45m
        alertname: BrigadeDiskLow
        exp_alerts:
          - exp_labels: {severity: critical, cluster: main, instance: "a:7460"}
            exp_annotations:
              summary: "The disk of a:7460 is nearly full"
              description: "The node has released its tasks and will not act as leader until space is freed on its data disk."
      - eval_time: 20m
        alertname: BrigadeSegmentsUnsafe
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, instance: "a:7460"}
            exp_annotations:
              summary: "Unreplicated segments on a:7460: 2"
              description: "Records and key lists should be stored on two nodes. See this node's log for why replication is failing."
      - eval_time: 90m
        alertname: BrigadeVersionsDiffer
        exp_alerts:
          - exp_labels: {severity: info, cluster: main}
            exp_annotations:
              summary: "The cluster is running 2 different versions"
              description: "Finish the upgrade. Mixed versions are only supported during a rolling upgrade."

  - name: one watching job falls behind, and another loses its subscription
    interval: 1m
    input_series:
      - series: 'brigade_raft_is_leader{instance="a:7460", cluster="main"}'
        values: "1x40"
      - series: 'brigade_raft_is_leader{instance="b:7460", cluster="main"}'
        values: "0x40"
      - series: 'brigade_watch_max_lag_seconds{instance="a:7460", cluster="main", job_id="photos"}'
        values: "300x40"
      - series: 'brigade_job_condition{instance="a:7460", cluster="main", job_id="photos", condition="overdue"}'
        values: "_x5 1x10 stale"
      - series: 'brigade_job_cause{instance="a:7460", cluster="main", job_id="photos", cause="changes"}'
        values: "_x5 1x10 stale"
      - series: 'brigade_watch_max_lag_seconds{instance="a:7460", cluster="main", job_id="logs"}'
        values: "300x40"
      - series: 'brigade_job_condition{instance="a:7460", cluster="main", job_id="logs", condition="overdue"}'
        values: "_x5 1x10 stale"
      - series: 'brigade_job_cause{instance="a:7460", cluster="main", job_id="logs", cause="feed"}'
        values: "_x5 1x10 stale"
    alert_rule_test:
      - {eval_time: 4m, alertname: BrigadeWatchLagging, exp_alerts: []}
      - eval_time: 10m
        alertname: BrigadeWatchLagging
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: photos}
            exp_annotations:
              summary: "Job photos is behind its source"
              description: "Run brigade ctl status photos to see the backlog and its cause."
      - eval_time: 10m
        alertname: BrigadeWatchDown
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: logs}
            exp_annotations:
              summary: "The subscription of job logs is down"
              description: "Only full passes find changes until it recovers. Run brigade ctl status logs to see the error."
      - {eval_time: 10m, alertname: BrigadeJobOverdue, exp_alerts: []}
      - {eval_time: 20m, alertname: BrigadeWatchLagging, exp_alerts: []}
      - {eval_time: 20m, alertname: BrigadeWatchDown, exp_alerts: []}
