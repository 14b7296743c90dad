# For rule_files in Prometheus. docs/run/operations.md says what to do about each.
#
# increase() misses what a process has counted before its first scrape. So an alert on a counter also fires if the
# counter is above its limit and Prometheus did not know this process at the start of the window. GossipLosses does the
# same for a new kind of loss, which a connector of your own may report.
groups:
  - name: gossip
    rules:
      - alert: GossipDown
        expr: up{job="gossip"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be reached"
          runbook: docs/run/operations.md#gossipdown
      - alert: GossipHangs
        expr: gossip_heartbeat_age_seconds > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gives no sign of life"
          runbook: docs/run/operations.md#gossiphangs
      - alert: GossipNotRunning
        expr: gossip_running == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The workers of {{ $labels.instance }} do not run"
          runbook: docs/run/operations.md#gossipnotrunning
      - alert: GossipRestarts
        expr: |
          increase(gossip_restarts_total[30m]) > 3
          or (gossip_restarts_total > 3 unless on (job, instance)
            gossip_start_time_seconds == last_over_time(gossip_start_time_seconds[1d] offset 30m))
        labels: {severity: warning}
        annotations:
          summary: "The workers of {{ $labels.instance }} fail again and again"
          runbook: docs/run/operations.md#gossiprestarts
      - alert: GossipTargetsFailing
        expr: gossip_targets_failing > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read {{ $value }} targets"
          runbook: docs/run/operations.md#gossiptargetsfailing
      - alert: GossipTargetsOverdue
        expr: gossip_targets_overdue > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is late in reading {{ $value }} targets"
          runbook: docs/run/operations.md#gossiptargetsoverdue
      - alert: GossipTargetsNeverRead
        expr: gossip_targets_never_read > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has never read {{ $value }} targets"
          runbook: docs/run/operations.md#gossiptargetsneverread
      - alert: GossipShareBehind
        expr: max without (instance, pod) (gossip_targets_elsewhere_behind) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No machine of the share keeps up with {{ $value }} targets"
          runbook: docs/run/operations.md#gossipsharebehind
      - alert: GossipLag
        expr: gossip_lag_seconds > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A target of {{ $labels.instance }} has been scanned for over an hour"
          runbook: docs/run/operations.md#gossiplag
      - alert: GossipSlowCommits
        expr: rate(gossip_commit_seconds_total[10m]) / rate(gossip_commits_total[10m]) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Commits of {{ $labels.instance }} take over 10 s"
          runbook: docs/run/operations.md#gossipslowcommits
      - alert: GossipLosses
        expr: |
          increase(gossip_losses_total[1h]) > 0
          or (gossip_losses_total > 0 unless on (job, instance)
            gossip_start_time_seconds == last_over_time(gossip_start_time_seconds[1d] offset 1h))
          or (gossip_losses_total > 0 unless last_over_time(gossip_losses_total[1d] offset 1h))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not scan something: {{ $labels.kind }}"
          runbook: docs/run/operations.md#gossiplosses
      - alert: GossipParkedUnits
        expr: gossip_parked_units > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has given up on {{ $value }} units"
          runbook: docs/run/operations.md#gossipparkedunits
      - alert: GossipTargetsAbsent
        expr: gossip_targets_absent > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} targets of {{ $labels.instance }} are not there"
          runbook: docs/run/operations.md#gossiptargetsabsent
      - alert: GossipSettingsRejected
        expr: |
          increase(gossip_settings_rejected_total[1h]) > 0
          or (gossip_settings_rejected_total > 0 unless on (job, instance)
            gossip_start_time_seconds == last_over_time(gossip_start_time_seconds[1d] offset 1h))
        labels: {severity: warning}
        annotations:
          summary: "Changed settings of {{ $labels.instance }} cannot be used; the old ones are in force"
          runbook: docs/run/operations.md#gossipsettingsrejected
      - alert: GossipLakeFiles
        expr: gossip_lake_files > 1000
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The lake of {{ $labels.instance }} has {{ $value }} files"
          runbook: docs/run/operations.md#gossiplakefiles
      - alert: GossipNotificationsWaiting
        expr: gossip_notifications_oldest_seconds > 900
        labels: {severity: critical}
        annotations:
          summary: "A notification of {{ $labels.instance }} has waited for over 15 minutes"
          runbook: docs/run/operations.md#gossipnotificationswaiting
      - alert: GossipNotificationsFailing
        expr: |
          increase(gossip_notification_failures_total[15m]) > 0
          or (gossip_notification_failures_total > 0 unless on (job, instance)
            gossip_start_time_seconds == last_over_time(gossip_start_time_seconds[1d] offset 15m))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not deliver a notification"
          runbook: docs/run/operations.md#gossipnotificationsfailing
      - alert: GossipPushesRefused
        expr: |
          increase(gossip_pushes_total{result="refused"}[15m]) > 0
          or (gossip_pushes_total{result="refused"} > 0 unless on (job, instance)
            gossip_start_time_seconds == last_over_time(gossip_start_time_seconds[1d] offset 15m))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused a push event"
          runbook: docs/run/operations.md#gossippushesrefused
      - alert: GossipNewFindings
        expr: |
          increase(gossip_findings_total{level="high"}[5m]) > 0
          or (gossip_findings_total{level="high"} > 0 unless on (job, instance)
            gossip_start_time_seconds == last_over_time(gossip_start_time_seconds[1d] offset 5m))
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} has found new secrets"
          runbook: docs/run/operations.md#gossipnewfindings
      - alert: GossipLiveSecrets
        expr: sum without (live) (gossip_secrets{live=~"live|limited"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} secrets that {{ $labels.instance }} has found still work"
          runbook: docs/run/operations.md#gossiplivesecrets
