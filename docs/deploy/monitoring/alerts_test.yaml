# Each alert stays silent while its series are harmless, and fires once they are not.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="flyball", instance="a:7400"}'
        values: 1x9 0x1 1x18 0x40
    alert_rule_test:
      - {alertname: FlyballDown, eval_time: 20m}
      - alertname: FlyballDown
        eval_time: 40m
        exp_alerts:
          - exp_labels: {job: flyball, instance: 'a:7400', severity: critical}
            exp_annotations:
              summary: a:7400 does not answer.
              description: Look at its log, or at its past with the command history -state DIR.
  - interval: 1m
    input_series:
      - series: 'flyball_cluster_jobs{job="flyball", instance="a:7400", state="failed"}'
        values: 0x29 1x40
      - series: 'flyball_cluster_jobs{job="flyball", instance="a:7400", state="running"}'
        values: 3x70
    alert_rule_test:
      - {alertname: FlyballJobFailed, eval_time: 20m}
      - alertname: FlyballJobFailed
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: flyball, severity: critical}
            exp_annotations:
              summary: A job has failed and does not start again.
              description: The command jobs names it, and the command history tells why. Submit it again, or forget it.
  - interval: 1m
    input_series:
      - series: 'flyball_job_verdict{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu", verdict="waiting"}'
        values: 0x5 1x4 0x18 1x40
      - series: 'flyball_job_verdict{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu", verdict="keeps up"}'
        values: 1x5 0x4 1x18 0x40
    alert_rule_test:
      - {alertname: FlyballJobWaits, eval_time: 10m}
      - alertname: FlyballJobWaits
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: critical}
            exp_annotations:
              summary: Job shop-eu waits for something outside the flow.
              description: The command why names it.
  - interval: 1m
    input_series:
      - series: 'flyball_job_verdict{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu", verdict="behind"}'
        values: 1x19 0x9 1x19 stale
      - series: 'flyball_job_verdict{job="flyball", instance="b:7400", flow="shop", exported_job="shop-eu", verdict="behind"}'
        values: _x50 1x20
    alert_rule_test:
      - {alertname: FlyballJobBehind, eval_time: 19m}
      - alertname: FlyballJobBehind
        eval_time: 65m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: warning}
            exp_annotations:
              summary: Job shop-eu is slower than its input.
              description: The command why names the step and a remedy.
  - interval: 1m
    input_series:
      - series: 'flyball_restarts_total{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu"}'
        values: 0x9 1x19 2+1x20
    alert_rule_test:
      - {alertname: FlyballJobRestarts, eval_time: 20m}
      - alertname: FlyballJobRestarts
        eval_time: 40m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: warning}
            exp_annotations:
              summary: Job shop-eu keeps restarting.
              description: The command history lists its failures.
  - interval: 1m
    input_series:
      - series: 'flyball_records_dropped_total{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu"}'
        values: 7x9 0x19 1x20
    alert_rule_test:
      - {alertname: FlyballRecordsDropped, eval_time: 20m}
      - alertname: FlyballRecordsDropped
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: warning}
            exp_annotations:
              summary: Job shop-eu drops late, unreadable or refused records.
              description: The tab Records of the console has the latest ones.
  - interval: 1m
    input_series:
      - series: 'flyball_checkpoints_failed_total{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu"}'
        values: 0x9 1x29 2 3x20
    alert_rule_test:
      - {alertname: FlyballCheckpointsFail, eval_time: 30m}
      - alertname: FlyballCheckpointsFail
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: warning}
            exp_annotations:
              summary: Checkpoints of job shop-eu fail.
              description: The command history -checkpoints has their errors.
  - interval: 1m
    input_series:
      - series: 'flyball_checkpoint_pending_seconds{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu"}'
        values: 2x29 0+60x20
    alert_rule_test:
      - {alertname: FlyballCheckpointStuck, eval_time: 33m}
      - alertname: FlyballCheckpointStuck
        eval_time: 37m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: critical}
            exp_annotations:
              summary: Job shop-eu has committed no output for five minutes.
              description: The command why names the part for which its checkpoint waits.
  - interval: 1m
    input_series:
      - series: 'flyball_checkpoint_duration_seconds_bucket{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu", le="40.96"}'
        values: 0+1x29 29x40
      - series: 'flyball_checkpoint_duration_seconds_bucket{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu", le="81.92"}'
        values: 0+1x70
      - series: 'flyball_checkpoint_duration_seconds_bucket{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu", le="+Inf"}'
        values: 0+1x70
    alert_rule_test:
      - {alertname: FlyballCheckpointsSlow, eval_time: 29m}
      - alertname: FlyballCheckpointsSlow
        eval_time: 60m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: warning}
            exp_annotations:
              summary: Checkpoints of job shop-eu take over a minute.
              description: The command history -checkpoints has their phases and slowest parts.
  - interval: 1m
    input_series:
      - series: 'flyball_bucket_behind_seconds{job="flyball", instance="a:7400", flow="shop", exported_job="shop-eu"}'
        values: 60x29 60+60x40
    alert_rule_test:
      - {alertname: FlyballBucketBehind, eval_time: 40m}
      - alertname: FlyballBucketBehind
        eval_time: 55m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, exported_job: shop-eu, severity: warning}
            exp_annotations:
              summary: The bucket of job shop-eu is over 15 minutes behind its output.
              description: The command why has the error of the upload.
  - interval: 1m
    input_series:
      - series: 'flyball_cluster_has_leader{job="flyball", instance="a:7400"}'
        values: 1x9 0x40
      - series: 'flyball_cluster_has_leader{job="flyball", instance="b:7400"}'
        values: 1x29 0x20
    alert_rule_test:
      - {alertname: FlyballNoLeader, eval_time: 20m}
      - alertname: FlyballNoLeader
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: flyball, severity: critical}
            exp_annotations:
              summary: The cluster has no leader, so no checkpoint completes.
              description: Start a majority of its servers.
  - interval: 1m
    input_series:
      - series: 'flyball_cluster_voters{job="flyball", instance="a:7400"}'
        values: 3x70
      - series: 'flyball_cluster_voters_reachable{job="flyball", instance="a:7400"}'
        values: 3x9 2x4 3x14 2x40
    alert_rule_test:
      - {alertname: FlyballServerMissing, eval_time: 14m}
      - alertname: FlyballServerMissing
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: flyball, severity: warning}
            exp_annotations:
              summary: A server of the cluster is missing.
              description: The command nodes names it. Start it, or remove it.
  - interval: 1m
    input_series:
      - series: 'flyball_node_replicas_missing{job="flyball", instance="a:7400"}'
        values: 1x4 0x24 1x40
    alert_rule_test:
      - {alertname: FlyballReplicasMissing, eval_time: 4m}
      - alertname: FlyballReplicasMissing
        eval_time: 50m
        exp_alerts:
          - exp_labels: {job: flyball, instance: 'a:7400', severity: warning}
            exp_annotations:
              summary: State on a:7400 would be lost with its disk.
              description: Its page /readyz tells why.
  - interval: 1m
    input_series:
      - series: 'flyball_node_disk_free_bytes{job="flyball", instance="a:7400"}'
        values: 2000000000x29 900000000x20
    alert_rule_test:
      - {alertname: FlyballDiskLow, eval_time: 20m}
      - alertname: FlyballDiskLow
        eval_time: 40m
        exp_alerts:
          - exp_labels: {job: flyball, instance: 'a:7400', severity: warning}
            exp_annotations:
              summary: The disk of a:7400 has less than 1 GB left.
              description: Make room, or delete savepoints.
  - interval: 1m
    input_series:
      - series: 'flyball_certificate_end_seconds{job="flyball", instance="a:7400"}'
        values: 1211400x60
    alert_rule_test:
      - {alertname: FlyballCertificateEnds, eval_time: 20m}
      - alertname: FlyballCertificateEnds
        eval_time: 40m
        exp_alerts:
          - exp_labels: {job: flyball, instance: 'a:7400', severity: warning}
            exp_annotations:
              summary: The certificate of a:7400 ends within 14 days.
              description: Replace it.
  - interval: 1m
    input_series:
      - series: 'flyball_job_finding{job="flyball", instance="a:7400", flow="shop", cause="watermark"}'
        values: 1x39 2x40
    alert_rule_test:
      - {alertname: FlyballWatermarkStuck, eval_time: 35m}
      - alertname: FlyballWatermarkStuck
        eval_time: 75m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, severity: critical}
            exp_annotations:
              summary: The watermark of job shop stands still, so results are withheld.
              description: The command why names the silent split.
  - interval: 1m
    input_series:
      - series: 'flyball_job_finding{job="flyball", instance="a:7400", flow="shop", cause="future"}'
        values: 1x39 2x40
    alert_rule_test:
      - {alertname: FlyballWatermarkAhead, eval_time: 35m}
      - alertname: FlyballWatermarkAhead
        eval_time: 75m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, severity: critical}
            exp_annotations:
              summary: The event time of job shop is ahead of the clock.
              description: The command why names the split and the way back.
  - interval: 1m
    input_series:
      - series: 'flyball_job_finding{job="flyball", instance="a:7400", flow="shop", cause="all dropped"}'
        values: 1x39 2x40
    alert_rule_test:
      - {alertname: FlyballAllInputDropped, eval_time: 35m}
      - alertname: FlyballAllInputDropped
        eval_time: 75m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, severity: critical}
            exp_annotations:
              summary: A step of job shop leaves all its input out.
              description: The tab Records of the console has the reasons.
  - interval: 1m
    input_series:
      - series: 'flyball_job_finding{job="flyball", instance="a:7400", flow="shop", cause="limit"}'
        values: 1x39 2x40
    alert_rule_test:
      - {alertname: FlyballStateNearsLimit, eval_time: 35m}
      - alertname: FlyballStateNearsLimit
        eval_time: 75m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, severity: critical}
            exp_annotations:
              summary: The state of job shop nears a limit at which the job stops.
              description: The command why has the growing step and the time left.
  - interval: 1m
    input_series:
      - series: 'flyball_job_finding{job="flyball", instance="a:7400", flow="shop", cause="stuck"}'
        values: 1x39 2x40
    alert_rule_test:
      - {alertname: FlyballStepStuck, eval_time: 35m}
      - alertname: FlyballStepStuck
        eval_time: 75m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, severity: critical}
            exp_annotations:
              summary: A step of job shop does not return.
              description: The command why has the line of its code.
  - interval: 1m
    input_series:
      - series: 'flyball_job_finding{job="flyball", instance="a:7400", flow="shop", cause="goal"}'
        values: 1x39 2x40
    alert_rule_test:
      - {alertname: FlyballGoalMissed, eval_time: 35m}
      - alertname: FlyballGoalMissed
        eval_time: 75m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, severity: warning}
            exp_annotations:
              summary: Job shop misses a goal, or is limited by one.
              description: The command why names the step.
  - interval: 1m
    input_series:
      - series: 'flyball_job_finding{job="flyball", instance="a:7400", flow="shop", cause="trouble"}'
        values: 0x39 2x40
    alert_rule_test:
      - {alertname: FlyballStepTrouble, eval_time: 45m}
      - alertname: FlyballStepTrouble
        eval_time: 75m
        exp_alerts:
          - exp_labels: {job: flyball, flow: shop, severity: warning}
            exp_annotations:
              summary: A step of job shop needs attention.
              description: The console and the log have its problem and a remedy.
