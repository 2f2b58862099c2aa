# Prometheus alerting rules for Synod. docs/protocols/operating.md#monitor-a-cluster explains the metrics.
# The rules assume one scrape job per cluster, with one target per node.
groups:
  - name: synod
    rules:
      - alert: SynodNodeDown
        # Matches only targets that have reported Synod's metrics within the last day.
        expr: up == 0 and on (job, instance) last_over_time(synod_serving[1d])
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The node cannot be scraped. Check that its process is running.

      - alert: SynodNotServing
        expr: synod_serving == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The node has no leader. Check that a majority is up and that this node can reach it.

      - alert: SynodNoSingleLeader
        expr: sum by (job) (synod_is_leader) != 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The cluster has no leader, or more than one node reports being the leader.

      - alert: SynodFrequentElections
        expr: max by (job) (changes(synod_term[1h])) > 5
        labels:
          severity: warning
        annotations:
          summary: The cluster had more than five elections in one hour. Check for host pauses and broken connections.

      - alert: SynodNodeFallingBehind
        expr: synod_log_behind > 1000 and deriv(synod_log_behind[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The node keeps falling behind the leader. It is too slow, or is receiving a snapshot.

      - alert: SynodStoreFallingBehind
        expr: synod_log_applied - synod_log_durable > 1000 and deriv(synod_log_applied[5m]) > deriv(synod_log_durable[5m])
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The node applies commands faster than its disk stores them.

      - alert: SynodPeerDisconnected
        expr: synod_peers_connected < sum without (kind) (synod_members) - 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The node is not connected to every other member. Check its log for rejected connections.

      - alert: SynodLearnerStuck
        expr: max by (job) (synod_members{kind="learner"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: A new node has not caught up within 30 minutes.

      - alert: SynodSlowFlushes
        expr: histogram_quantile(0.99, rate(synod_flush_seconds_bucket[5m])) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Flushes to disk take more than 100 ms. Elections start after 500 ms.

      - alert: SynodFramesLost
        expr: rate(synod_frames_lost_total[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The node is dropping messages because a peer or a client is not reading them fast enough.

      - alert: SynodCertificateExpiresSoon
        expr: synod_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.file }}.pem expires within 14 days. Renew it; no restart is needed."

      - alert: SynodCertificateExpired
        expr: synod_certificate_expiry_timestamp_seconds < time()
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.file }}.pem has expired, so new connections fail. Renew it; no restart is needed."

  # docs/reference/metrics.md explains these metrics.
  - name: synod-actors
    rules:
      - alert: SynodProcessDown
        # A dead process reports nothing, so this looks at what it has reported before. SynodNodeDown covers cluster members.
        expr: >-
          up == 0 and on (job, instance) last_over_time(synod_actor_system_up[1d])
          unless on (job, instance) last_over_time(synod_serving[1d])
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A worker or a client cannot be scraped. Check that its process is running.

      - alert: SynodAllProcessesDown
        # Also fires if service discovery has removed the targets, which leaves no series `up`.
        expr: count by (job) (last_over_time(synod_actor_system_up[1d])) unless count by (job) (synod_actor_system_up)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No process of this job reports an actor system any longer. Check that the workers are running.

      - alert: SynodActorsFailed
        expr: sum by (job, machine) (synod_actors{status="error"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Actors have failed permanently. List them, read their history, and retry them after the fix.

      - alert: SynodActorSystemDown
        expr: synod_actor_system_up == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A thread or the leader of the actor system does not respond. /health has the reason.

      - alert: SynodMailboxesGrowing
        expr: synod_actor_mailbox_depth > 1000 and deriv(synod_actor_mailbox_depth[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Events arrive faster than actors process them. Check the processing time, the flush time and paused actors.

      - alert: SynodActorsStranded
        expr: sum by (job, machine) (synod_actors_stranded) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Actors do not fit the deployed code. List them with --stranded, and deploy a fix.

      - alert: SynodQueueBehind
        expr: max by (job, queue) (synod_queue_oldest_wait_seconds) > 900 unless max by (job, queue) (synod_queue_paused) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job has waited for more than 15 minutes. Look for running jobs that hang, raise the limits, or add workers.

      - alert: SynodQueueLeftPaused
        expr: sum by (job, queue) (synod_queue_waiting) > 0 and max by (job, queue) (synod_queue_paused) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Jobs have been waiting in a paused queue for 30 minutes. Resume it.

      - alert: SynodScheduleSkipping
        expr: max by (job, schedule) (synod_schedule_skips) >= 3
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A schedule keeps skipping its occurrences, because its last run is still active. Resume or cancel that run.

      - alert: SynodInboxNotDraining
        expr: min_over_time(synod_actor_inbox_depth[5m]) > 1000 or (synod_actor_inbox_depth > 0 and synod_actor_system_up == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Enqueued jobs and events stay in the inbox. Check that workers are running, and that they keep up.
