# promtool test rules deploy/prometheus/alerts_test.yml
# A healthy watch raises no alert; each failure raises its own, and no other.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy watch, at work
    interval: 1m
    input_series:
      - {series: 'up{job="gossip", instance="a"}', values: 1x180}
      - {series: 'gossip_heartbeat_age_seconds{instance="a"}', values: 0x180}
      - {series: 'gossip_running{instance="a"}', values: 1x180}
      - {series: 'gossip_restarts_total{instance="a"}', values: 0x60 1x119}
      - {series: 'gossip_lag_seconds{instance="a"}', values: 0+30x20 0x159}
      - {series: 'gossip_commits_total{instance="a"}', values: 0+10x180}
      - {series: 'gossip_commit_seconds_total{instance="a"}', values: 0+1x180}
      - {series: 'gossip_losses_total{instance="a", kind="unreadable"}', values: 2x180}
      - {series: 'gossip_parked_units{instance="a"}', values: 0x180}
      - {series: 'gossip_targets_absent{instance="a"}', values: 0x30 1x20 0x129}
      - {series: 'gossip_settings_rejected_total{instance="a"}', values: 0x180}
      - {series: 'gossip_lake_files{instance="a"}', values: 1+1x180}
      - {series: 'gossip_findings_total{instance="a", level="high"}', values: 3x180}
      - {series: 'gossip_secrets{instance="a", live="revoked"}', values: 3x180}
      - {series: 'gossip_start_time_seconds{instance="a"}', values: 1x180}
      - {series: 'gossip_targets_failing{instance="a"}', values: 0x57 1x3 0x118}
      - {series: 'gossip_targets_never_read{instance="a"}', values: 50-1x50 0x129}
      - {series: 'gossip_pushes_total{instance="a", result="accepted"}', values: 0+1x180}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 1h, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 3h, exp_samples: []}
  - name: the first event raises an alert, which ends again; a gap between scrapes raises none
    interval: 1m
    input_series:
      - {series: 'gossip_start_time_seconds{instance="new"}', values: _x90 1x90}
      - {series: 'gossip_findings_total{instance="new", level="high"}', values: _x90 1x90}
      - {series: 'gossip_losses_total{instance="new", kind="unreadable"}', values: _x90 1x90}
      - {series: 'gossip_settings_rejected_total{instance="new"}', values: _x90 1x90}
      - {series: 'gossip_notification_failures_total{instance="new"}', values: _x90 1x90}
      - {series: 'gossip_pushes_total{instance="new", result="refused"}', values: _x90 1x90}
      - {series: 'gossip_start_time_seconds{instance="restarted"}', values: 1x89 5400x90}
      - {series: 'gossip_findings_total{instance="restarted", level="high"}', values: 1x180}
      - {series: 'gossip_start_time_seconds{instance="old"}', values: 1x180}
      - {series: 'gossip_findings_total{instance="old", level="high"}', values: 0x89 1x90}
      - {series: 'gossip_losses_total{instance="old", kind="custom"}', values: _x90 1x90}
      - {series: 'gossip_start_time_seconds{instance="gap"}', values: 1x69 stale _x19 1x90}
      - {series: 'gossip_findings_total{instance="gap", level="high"}', values: 1x69 stale _x19 1x90}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS)
        eval_time: 91m
        exp_samples:
          - {labels: '{alertname="GossipNewFindings", instance="new"}', value: 1}
          - {labels: '{alertname="GossipLosses", instance="new"}', value: 1}
          - {labels: '{alertname="GossipSettingsRejected", instance="new"}', value: 1}
          - {labels: '{alertname="GossipNotificationsFailing", instance="new"}', value: 1}
          - {labels: '{alertname="GossipPushesRefused", instance="new"}', value: 1}
          - {labels: '{alertname="GossipNewFindings", instance="restarted"}', value: 1}
          - {labels: '{alertname="GossipNewFindings", instance="old"}', value: 1}
          - {labels: '{alertname="GossipLosses", instance="old"}', value: 1}
      - expr: count by (alertname, instance) (ALERTS)
        eval_time: 3h
        exp_samples: []
  - name: each failure raises its own alert
    interval: 1m
    input_series:
      - {series: 'up{job="gossip", instance="b"}', values: 0x180}
      - {series: 'gossip_heartbeat_age_seconds{instance="b"}', values: 0+60x180}
      - {series: 'gossip_running{instance="b"}', values: 0x180}
      - {series: 'gossip_restarts_total{instance="b"}', values: 0+1x180}
      - {series: 'gossip_lag_seconds{instance="b"}', values: 0+60x180}
      - {series: 'gossip_losses_total{instance="b", kind="unreadable"}', values: 0+1x180}
      - {series: 'gossip_parked_units{instance="b"}', values: 2x180}
      - {series: 'gossip_targets_absent{instance="b"}', values: 1x180}
      - {series: 'gossip_settings_rejected_total{instance="b"}', values: 0+1x180}
      - {series: 'gossip_lake_files{instance="b"}', values: 1500x180}
      - {series: 'gossip_findings_total{instance="b", level="high"}', values: 0+1x180}
      - {series: 'gossip_secrets{instance="b", live="limited"}', values: 1x180}
      - {series: 'gossip_commits_total{instance="b"}', values: 0+1x180}
      - {series: 'gossip_commit_seconds_total{instance="b"}', values: 0+20x180}
      - {series: 'gossip_start_time_seconds{instance="b"}', values: 1x180}
      - {series: 'gossip_targets_failing{instance="b"}', values: 1x180}
      - {series: 'gossip_targets_overdue{instance="b"}', values: 1x180}
      - {series: 'gossip_targets_never_read{instance="b"}', values: 1x180}
      - {series: 'gossip_targets_elsewhere_behind{instance="b"}', values: 1x180}
      - {series: 'gossip_notifications_oldest_seconds{instance="b"}', values: 0+60x180}
      - {series: 'gossip_notification_failures_total{instance="b"}', values: 0+1x180}
      - {series: 'gossip_pushes_total{instance="b", result="refused"}', values: 0+1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="GossipDown"}', value: 1}
          - {labels: '{alertname="GossipHangs"}', value: 1}
          - {labels: '{alertname="GossipLag"}', value: 1}
          - {labels: '{alertname="GossipLakeFiles"}', value: 1}
          - {labels: '{alertname="GossipLiveSecrets"}', value: 1}
          - {labels: '{alertname="GossipLosses"}', value: 1}
          - {labels: '{alertname="GossipNewFindings"}', value: 1}
          - {labels: '{alertname="GossipNotRunning"}', value: 1}
          - {labels: '{alertname="GossipNotificationsFailing"}', value: 1}
          - {labels: '{alertname="GossipNotificationsWaiting"}', value: 1}
          - {labels: '{alertname="GossipParkedUnits"}', value: 1}
          - {labels: '{alertname="GossipPushesRefused"}', value: 1}
          - {labels: '{alertname="GossipRestarts"}', value: 1}
          - {labels: '{alertname="GossipSettingsRejected"}', value: 1}
          - {labels: '{alertname="GossipShareBehind"}', value: 1}
          - {labels: '{alertname="GossipSlowCommits"}', value: 1}
          - {labels: '{alertname="GossipTargetsAbsent"}', value: 1}
          - {labels: '{alertname="GossipTargetsFailing"}', value: 1}
          - {labels: '{alertname="GossipTargetsNeverRead"}', value: 1}
          - {labels: '{alertname="GossipTargetsOverdue"}', value: 1}
