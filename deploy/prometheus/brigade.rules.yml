# Alert rules for Brigade. Every node reports all jobs, so job expressions take the maximum over the
# nodes. The cluster label comes from the scrape configuration, and is optional if you have only one
# cluster.
groups:
  - name: brigade
    rules:
      - alert: BrigadeNodeDown
        expr: up{job="brigade"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} is down"
          description: "Its tasks are reassigned within 15 s. Check the process and its log. All work stops if a majority of the voters is down."

      - alert: BrigadeMemberDead
        expr: max by (cluster) (brigade_members{state=~"dead|suspect"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Unreachable nodes in the cluster: {{ $value }}"
          description: "Run brigade ctl status --machine to list them. Restart them, or remove them with brigade node rm."

      - alert: BrigadeNoLeader
        expr: max by (cluster) (brigade_raft_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader"
          description: "No reachable node knows a leader. Nothing is copied until a majority of the voters can reach each other."

      - alert: BrigadeLeaderUnstable
        expr: max by (cluster) (changes(brigade_raft_term[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "The leader changed {{ $value }} times in 15 minutes"
          description: "Likely causes are slow disks, packet loss or CPU starvation. See brigade_raft_commit_duration_seconds."

      - alert: BrigadeCommitsSlow
        expr: histogram_quantile(0.99, sum by (cluster, le) (rate(brigade_raft_commit_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Raft commits take {{ $value | humanizeDuration }} (99th percentile)"
          description: "A node's data disk or the network between the nodes is slow."

      - alert: BrigadeStateBehind
        expr: brigade_raft_commit_index - brigade_raft_applied_index > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is {{ $value }} log entries behind"
          description: "The node is short of CPU, or its disk is slow."

      # The next five alerts show the condition that Brigade derives for each job, which the setting
      # notify.stalled and the job key watch.max_lag control. Only the leader's values count, because
      # waits and lags also grow on a node whose state is stale.
      - alert: BrigadeJobFailed
        expr: >-
          max by (cluster, job_id) (brigade_job_condition{condition="failing"}
          and on (instance) brigade_raft_is_leader == 1)
        labels: {severity: critical}
        annotations:
          summary: "Job {{ $labels.job_id }} is failing"
          description: "No pass has succeeded since it failed. To list the errors, run brigade ctl errors --jobID={{ $labels.job_id }}."

      - alert: BrigadeJobStalled
        expr: >-
          max by (cluster, job_id, condition) (brigade_job_condition{condition=~"stalled|blocked"}
          and on (instance) brigade_raft_is_leader == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_id }} is {{ $labels.condition }}"
          description: "The job is making no progress. Run brigade ctl status {{ $labels.job_id }} to see the cause and the remedy."

      - alert: BrigadeJobOverdue
        expr: >-
          max by (cluster, job_id) (brigade_job_condition{condition="overdue"}
          and on (instance) brigade_raft_is_leader == 1
          unless on (instance, job_id) brigade_watch_max_lag_seconds)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_id }} is overdue"
          description: "A pass is late. Run brigade ctl status {{ $labels.job_id }} to see the cause and the remedy."

      - alert: BrigadeWatchLagging
        expr: >-
          max by (cluster, job_id) (brigade_job_condition{condition="overdue"}
          and on (instance) brigade_raft_is_leader == 1
          and on (instance, job_id) brigade_watch_max_lag_seconds
          unless on (instance, job_id) brigade_job_cause{cause="feed"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_id }} is behind its source"
          description: "Run brigade ctl status {{ $labels.job_id }} to see the backlog and its cause."

      - alert: BrigadeWatchDown
        expr: >-
          max by (cluster, job_id) (brigade_job_condition{condition="overdue"}
          and on (instance) brigade_raft_is_leader == 1
          and on (instance, job_id) brigade_job_cause{cause="feed"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The subscription of job {{ $labels.job_id }} is down"
          description: "Only full passes find changes until it recovers. Run brigade ctl status {{ $labels.job_id }} to see the error."

      - alert: BrigadeJobErrorShare
        expr: >-
          max by (cluster, job_id) (brigade_job_objects_total{outcome="failed"}) > 10
          and max by (cluster, job_id) (brigade_job_objects_total{outcome="failed"})
          / sum by (cluster, job_id) (max by (cluster, job_id, outcome) (brigade_job_objects_total)) > 0.01
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the objects in job {{ $labels.job_id }} have failed"
          description: "{{ $value }} objects have failed. See brigade_job_failures_total for the error classes."

      - alert: BrigadeStoreErrors
        expr: >-
          sum by (cluster, endpoint) (rate(brigade_store_requests_total{outcome=~"transient|throttled|auth|permanent|full|config|mismatch"}[5m]))
          / sum by (cluster, endpoint) (rate(brigade_store_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.endpoint }} are failing"
          description: "Temporary errors are retried. See brigade_store_requests_total for the error classes. If requests are throttled, lower --concurrency or limits.bandwidth."

      - alert: BrigadeNoticesFailing
        expr: sum by (cluster, receiver) (increase(brigade_notice_deliveries_total{outcome=~"failed|refused"}[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Notifications via {{ $labels.receiver }} are failing"
          description: "See the leader's log for the cause. Delivery is retried for three days."

      - alert: BrigadeOutboxStuck
        expr: max by (cluster) (time() - brigade_notices_oldest_timestamp_seconds) > 90000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A notification has been queued for {{ $value | humanizeDuration }}"
          description: "This is longer than the maximum digest interval, so a recipient is unreachable. See the leader's log for the cause."

      - alert: BrigadeNoticesDropped
        expr: max by (cluster) (increase(brigade_notices_dropped_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Notifications were dropped because the queue is full"
          description: "See brigade_notices_waiting for the kinds of queued notifications."

      - alert: BrigadeDiskLow
        expr: brigade_disk_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: "The node has released its tasks and will not act as leader until space is freed on its data disk."

      - alert: BrigadeDiskFilling
        expr: brigade_disk_free_bytes < 2 * 1024 * 1024 * 1024
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize1024 }}B of the disk of {{ $labels.instance }} is free"
          description: "The node releases its tasks when free space falls below 256 MiB."

      - alert: BrigadeSegmentsUnsafe
        expr: brigade_spool_single_copies > 0 and on (instance) brigade_members{state="alive"} > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Unreplicated segments on {{ $labels.instance }}: {{ $value }}"
          description: "Records and key lists should be stored on two nodes. See this node's log for why replication is failing."

      - alert: BrigadeVersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (brigade_build_info)) > 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "The cluster is running {{ $value }} different versions"
          description: "Finish the upgrade. Mixed versions are only supported during a rolling upgrade."
