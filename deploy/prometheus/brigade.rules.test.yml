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
              summary: "Dead nodes in the cluster: 1"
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

  - name: a job stalls and recovers across a leader change; a finished job is not stalled
    interval: 1m
    input_series:
      - series: 'brigade_job_sent_bytes_per_second{instance="a:7460", cluster="main", job_id="photos"}'
        values: "100x5 0x14 _x20"
      - series: 'brigade_job_settled_objects_per_second{instance="a:7460", cluster="main", job_id="photos"}'
        values: "1x5 0x14 _x20"
      - series: 'brigade_job_sent_bytes_per_second{instance="b:7460", cluster="main", job_id="photos"}'
        values: "_x20 0x20"
      - series: 'brigade_job_settled_objects_per_second{instance="b:7460", cluster="main", job_id="photos"}'
        values: "_x20 3x20"
      - series: 'brigade_job_sent_bytes_per_second{instance="a:7460", cluster="main", job_id="large"}'
        values: "5000x40"
      - series: 'brigade_job_settled_objects_per_second{instance="a:7460", cluster="main", job_id="large"}'
        values: "0x40"
    alert_rule_test:
      - {eval_time: 14m, alertname: BrigadeJobStalled, exp_alerts: []}
      - eval_time: 17m
        alertname: BrigadeJobStalled
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: photos}
            exp_annotations:
              summary: "Job photos is stalled"
              description: "The job is running, but is not transferring data or processing objects. Run brigade ctl status --jobID=photos to see why."
      - {eval_time: 26m, alertname: BrigadeJobStalled, exp_alerts: []}

  - name: a failed job alerts once for all nodes, and the alert clears after a day
    interval: 10m
    input_series:
      - series: 'brigade_job_state{instance="a:7460", cluster="main", job_id="photos", state="running"}'
        values: "1 1 _x200"
      - series: 'brigade_job_state{instance="a:7460", cluster="main", job_id="photos", state="failed"}'
        values: "_ _ 1x200"
      - series: 'brigade_job_state{instance="b:7460", cluster="main", job_id="photos", state="failed"}'
        values: "_ _ 1x200"
      - series: 'brigade_job_end_timestamp_seconds{instance="a:7460", cluster="main", job_id="photos"}'
        values: "_ _ 1200x200"
    alert_rule_test:
      - {eval_time: 10m, alertname: BrigadeJobFailed, exp_alerts: []}
      - eval_time: 30m
        alertname: BrigadeJobFailed
        exp_alerts:
          - exp_labels: {severity: critical, cluster: main, job_id: photos}
            exp_annotations:
              summary: "Job photos failed"
              description: "The job finished with errors in the last 24 hours. To list them, run brigade ctl errors --jobID=photos."
      - {eval_time: 25h, alertname: BrigadeJobFailed, exp_alerts: []}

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
        values: "200x10 80x30 30x80"
      - series: 'brigade_disk_size_bytes{instance="a:7460", cluster="main"}'
        values: "1000x120"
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
              summary: "8% of the disk of a:7460 is free"
              description: "The node releases its tasks when free space falls below 5% or 256 MiB."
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

  - name: a watching job falls behind, and one node has a stale state
    interval: 30s
    input_series:
      - series: 'brigade_raft_is_leader{instance="a:7460", cluster="main"}'
        values: "1x40"
      - series: 'brigade_raft_is_leader{instance="b:7460", cluster="main"}'
        values: "0x40"
      - series: 'brigade_watch_max_lag_seconds{instance="a:7460", cluster="main", job_id="photos"}'
        values: "300x40"
      - series: 'brigade_watch_max_lag_seconds{instance="b:7460", cluster="main", job_id="photos"}'
        values: "300x40"
      - series: 'brigade_watch_lag_seconds{instance="a:7460", cluster="main", job_id="photos"}'
        values: "0+30x20 0x20"
      - series: 'brigade_watch_lag_seconds{instance="b:7460", cluster="main", job_id="photos"}'
        values: "900x40"
      - series: 'brigade_watch_down_seconds{instance="a:7460", cluster="main", job_id="photos"}'
        values: "0+30x20 0x20"
    alert_rule_test:
      - {eval_time: 4m, alertname: BrigadeWatchLagging, exp_alerts: []}
      - eval_time: 8m
        alertname: BrigadeWatchLagging
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: photos}
            exp_annotations:
              summary: "Job photos is 8m 0s behind its source"
              description: "The lag exceeds watch.max_lag. Run brigade ctl status photos to see the backlog and its cause."
      - {eval_time: 14m, alertname: BrigadeWatchLagging, exp_alerts: []}
      - {eval_time: 4m, alertname: BrigadeWatchDown, exp_alerts: []}
      - eval_time: 8m
        alertname: BrigadeWatchDown
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, job_id: photos}
            exp_annotations:
              summary: "The subscription of job photos has been down for 8m 0s"
              description: "Only full passes find changes until it recovers. Run brigade ctl status photos to see the error."
      - {eval_time: 14m, alertname: BrigadeWatchDown, exp_alerts: []}
