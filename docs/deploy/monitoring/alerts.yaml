# Alerts for Prometheus; see docs/reference/metrics.md. Test changes with: promtool test rules alerts_test.yaml
#
# Call the scrape job "flyball", or change FlyballDown. Give each cluster a scrape job of its own, and leave
# honor_labels off: Prometheus then turns the label job of a node's metrics into exported_job.
groups:
  - name: flyball-jobs
    rules:
      - alert: FlyballDown
        expr: 'up{job="flyball"} == 0'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} does not answer.'
          description: Look at its log, or at its past with the command history -state DIR.
      - alert: FlyballJobFailed
        expr: 'max by (job) (flyball_cluster_jobs{state="failed"} or flyball_job_verdict{verdict="failed"}) > 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A job has failed and does not start again.'
          description: The command jobs names it, and the command history tells why. Submit it again, or forget it.
      - alert: FlyballJobWaits
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_verdict{verdict="waiting"}) == 1'
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 'Job {{ or $labels.exported_job $labels.job_name $labels.flow }} waits for something outside the flow.'
          description: The command why names it.
      - alert: FlyballJobBehind
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_verdict{verdict="behind"}) == 1'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Job {{ or $labels.exported_job $labels.job_name $labels.flow }} is slower than its input.'
          description: The command why names the step and a remedy.
      - alert: FlyballJobRestarts
        expr: 'sum by (job, job_name, flow, exported_job) (increase(flyball_restarts_total[15m])) > 2.5'
        labels: {severity: warning}
        annotations:
          summary: 'Job {{ or $labels.exported_job $labels.job_name $labels.flow }} keeps restarting.'
          description: The command history lists its failures.
      - alert: FlyballRecordsDropped
        expr: 'sum by (job, job_name, flow, exported_job) (increase(flyball_records_dropped_total[15m])) > 0'
        labels: {severity: warning}
        annotations:
          summary: 'Job {{ or $labels.exported_job $labels.job_name $labels.flow }} drops late, unreadable or refused records.'
          description: The tab Records of the console has the latest ones.
  - name: flyball-checkpoints
    rules:
      - alert: FlyballCheckpointsFail
        expr: 'sum by (job, job_name, flow, exported_job) (increase(flyball_checkpoints_failed_total[30m])) > 1.5'
        labels: {severity: warning}
        annotations:
          summary: 'Checkpoints of job {{ or $labels.exported_job $labels.job_name $labels.flow }} fail.'
          description: The command history -checkpoints has their errors.
      - alert: FlyballCheckpointStuck
        expr: 'max by (job, job_name, flow, exported_job) (flyball_checkpoint_pending_seconds) > 300'
        labels: {severity: critical}
        annotations:
          summary: 'Job {{ or $labels.exported_job $labels.job_name $labels.flow }} has committed no output for five minutes.'
          description: The command why names the part for which its checkpoint waits.
      - alert: FlyballCheckpointsSlow
        expr: 'histogram_quantile(0.9, sum by (job, job_name, flow, exported_job, le) (rate(flyball_checkpoint_duration_seconds_bucket[30m]))) > 60'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Checkpoints of job {{ or $labels.exported_job $labels.job_name $labels.flow }} take over a minute.'
          description: The command history -checkpoints has their phases and slowest parts.
      - alert: FlyballBucketBehind
        expr: 'max by (job, job_name, flow, exported_job) (flyball_bucket_behind_seconds) > 900'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The bucket of job {{ or $labels.exported_job $labels.job_name $labels.flow }} is over 15 minutes behind its output.'
          description: The command why has the error of the upload.
  - name: flyball-clusters
    rules:
      - alert: FlyballNoLeader
        expr: 'max by (job) (flyball_cluster_has_leader) == 0'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The cluster has no leader, so no checkpoint completes.'
          description: Start a majority of its servers.
      - alert: FlyballServerMissing
        expr: 'max by (job) (flyball_cluster_voters - flyball_cluster_voters_reachable) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A server of the cluster is missing.'
          description: The command nodes names it. Start it, or remove it.
      - alert: FlyballReplicasMissing
        expr: 'flyball_node_replicas_missing > 0'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'State on {{ $labels.instance }} would be lost with its disk.'
          description: Its page /readyz tells why.
      - alert: FlyballDiskLow
        expr: 'flyball_node_disk_free_bytes < 1e9'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.instance }} has less than 1 GB left.'
          description: Make room, or delete savepoints.
      - alert: FlyballCertificateEnds
        expr: 'flyball_certificate_end_seconds - time() < 14 * 86400'
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.instance }} ends within 14 days.'
          description: Replace it.
  - name: flyball-findings
    rules:
      - alert: FlyballWatermarkStuck
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_finding{cause="watermark"}) >= 2'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The watermark of job {{ or $labels.exported_job $labels.job_name $labels.flow }} stands still, so results are withheld.'
          description: The command why names the silent split.
      - alert: FlyballWatermarkAhead
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_finding{cause="future"}) >= 2'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The event time of job {{ or $labels.exported_job $labels.job_name $labels.flow }} is ahead of the clock.'
          description: The command why names the split and the way back.
      - alert: FlyballAllInputDropped
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_finding{cause="all dropped"}) >= 2'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'A step of job {{ or $labels.exported_job $labels.job_name $labels.flow }} leaves all its input out.'
          description: The tab Records of the console has the reasons.
      - alert: FlyballStateNearsLimit
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_finding{cause="limit"}) >= 2'
        labels: {severity: critical}
        annotations:
          summary: 'The state of job {{ or $labels.exported_job $labels.job_name $labels.flow }} nears a limit at which the job stops.'
          description: The command why has the growing step and the time left.
      - alert: FlyballStepStuck
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_finding{cause="stuck"}) >= 2'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A step of job {{ or $labels.exported_job $labels.job_name $labels.flow }} does not return.'
          description: The command why has the line of its code.
      - alert: FlyballGoalMissed
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_finding{cause="goal"}) >= 2'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Job {{ or $labels.exported_job $labels.job_name $labels.flow }} misses a goal, or is limited by one.'
          description: The command why names the step.
      - alert: FlyballStepTrouble
        expr: 'max by (job, job_name, flow, exported_job) (flyball_job_finding{cause="trouble"}) >= 2'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A step of job {{ or $labels.exported_job $labels.job_name $labels.flow }} needs attention.'
          description: The console and the log have its problem and a remedy.
