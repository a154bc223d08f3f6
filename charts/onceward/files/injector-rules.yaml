# Alerts on the injector, whose metrics are in src/injector/metrics.ts. Those on the sidecar stand in a file of their own.
groups:
  - name: onceward-injector
    rules:
      - alert: OncewardInjectorCertificateEnds
        expr: onceward_injector_cert_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          runbook_url: https://github.com/onceward/onceward/blob/main/docs/runbook.md#the-injector-fails
          summary: The certificate of the injector {{ or $labels.pod $labels.instance }} expires in less than two weeks.
          description: After that, pods that request the sidecar cannot be created. Renew the secret; no restart is needed.
      - alert: OncewardInjectorFileRefused
        expr: increase(onceward_injector_reloads_total{result="refused"}[15m]) > 0
        labels:
          severity: warning
        annotations:
          runbook_url: https://github.com/onceward/onceward/blob/main/docs/runbook.md#the-injector-fails
          summary: The injector {{ or $labels.pod $labels.instance }} rejected a new certificate or template and still uses the last valid one.
          description: The injector's log gives the reason.
      - alert: OncewardInjectorRefusesPods
        expr: sum by (namespace) (increase(onceward_injector_reviews_total{result="refuse"}[15m])) > 0
        labels:
          severity: info
        annotations:
          runbook_url: https://github.com/onceward/onceward/blob/main/docs/runbook.md#the-injector-fails
          summary: Pods are rejected because the sidecar cannot be injected.
          description: Their ReplicaSet's events and the injector's log give the reason.
      - alert: OncewardInjectorAbsent
        expr: absent(onceward_injector_reviews_total)
        for: 10m
        labels:
          severity: critical
          # An absent series has no labels, so the chart fills this in.
          namespace: RELEASE_NAMESPACE
        annotations:
          runbook_url: https://github.com/onceward/onceward/blob/main/docs/runbook.md#the-injector-fails
          summary: No injector is scraped.
          description: >-
            If no injector is running, pods that request the sidecar cannot be created. If one is running, set
            monitoring.podMonitor.enabled in the chart, or scrape the port onceward-ops of its pods.
