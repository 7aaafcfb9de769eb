# Alerts for a cluster, from metrics that kraft-check writes for the textfile collector of node_exporter. On one host that
# reaches the cluster, add this line to /etc/cron.d/kraft-check. The directory is that of --collector.textfile.directory:
#
#   * * * * * root kraft-check status --cluster production --slow-after 2h -q -o prometheus=/var/lib/prometheus/node-exporter/kraft-check.prom
#
# Write one file for each cluster.
groups:
  - name: kraft-check
    rules:
      - alert: KraftCheckDangerous
        expr: kraft_check_exit_code == 2 or on (cluster) kraft_check_problem{severity="critical"} > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.cluster }}: clients or data are affected, or the next step is dangerous"
          description: "Stop all automation, and run: kraft-check status"

      - alert: KraftCheckProblem
        expr: kraft_check_problem{severity="error", id!="stage-slow"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }}: kraft-check reports a problem (failed: {{ $labels.id }})"
          description: "Run: kraft-check explain {{ $labels.id }}"

      - alert: KraftCheckSlow
        expr: kraft_check_problem{id="stage-slow"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }}: the current stage of the migration takes longer than --slow-after"
          description: "Run: kraft-check status"

      - alert: KraftCheckUnknown
        expr: kraft_check_exit_code > 2
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }}: the state of the cluster is unknown"
          description: "Run: kraft-check doctor"

      # Without this alert, a cluster would look healthy if kraft-check doesn't run or fails.
      - alert: KraftCheckStale
        expr: time() - kraft_check_last_run_timestamp_seconds > 900
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }}: kraft-check has not checked the cluster for 15 minutes"
          description: "Run the command in /etc/cron.d/kraft-check, and read the error."
