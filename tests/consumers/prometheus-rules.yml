# Tests docs/recipes/prometheus.yml: promtool test rules
rule_files:
  - RECIPE
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'kraft_check_exit_code{cluster="healthy"}'
        values: "0x60"
      - series: 'kraft_check_exit_code{cluster="broker-down"}'
        values: "1x60"
      - series: 'kraft_check_problem{cluster="broker-down", id="connection-refused", severity="error"}'
        values: "1x60"
      - series: 'kraft_check_problem{cluster="slow", id="stage-slow", severity="error"}'
        values: "1x60"
      - series: 'kraft_check_exit_code{cluster="blocked"}'
        values: "2x60"
      - series: 'kraft_check_problem{cluster="offline", id="no-offline-partition", severity="critical"}'
        values: "4x60"
      - series: 'kraft_check_exit_code{cluster="denied"}'
        values: "77x60"
      # Written every minute until the cluster stops being checked.
      - series: 'kraft_check_last_run_timestamp_seconds{cluster="healthy"}'
        values: "0+60x60"
      - series: 'kraft_check_last_run_timestamp_seconds{cluster="stale"}'
        values: "0x60"
    alert_rule_test:
      - alertname: KraftCheckDangerous
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: blocked}
            exp_annotations:
              summary: "blocked: clients or data are affected, or the next step is dangerous"
              description: "Stop all automation, and run: kraft-check status"
          - exp_labels: {severity: critical, cluster: offline, id: no-offline-partition}
            exp_annotations:
              summary: "offline: clients or data are affected, or the next step is dangerous"
              description: "Stop all automation, and run: kraft-check status"
      - alertname: KraftCheckProblem
        eval_time: 9m
        exp_alerts: []
      - alertname: KraftCheckProblem
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: broker-down, id: connection-refused}
            exp_annotations:
              summary: "broker-down: kraft-check reports a problem (failed: connection-refused)"
              description: "Run: kraft-check explain connection-refused"
      - alertname: KraftCheckSlow
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: slow, id: stage-slow}
            exp_annotations:
              summary: "slow: the current stage of the migration takes longer than --slow-after"
              description: "Run: kraft-check status"
      - alertname: KraftCheckUnknown
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: denied}
            exp_annotations:
              summary: "denied: the state of the cluster is unknown"
              description: "Run: kraft-check doctor"
      - alertname: KraftCheckStale
        eval_time: 14m
        exp_alerts: []
      - alertname: KraftCheckStale
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: stale}
            exp_annotations:
              summary: "stale: kraft-check has not checked the cluster for 15 minutes"
              description: "Run the command in /etc/cron.d/kraft-check, and read the error."
