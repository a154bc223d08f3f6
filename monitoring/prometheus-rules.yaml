# Generated from monitoring/source/rules.ts by `npm run generate`; do not edit.
groups:
  - name: onceward effects
    rules:
      - alert: OncewardUnknownBurn
        expr: (sum by (onceward_namespace) (increase(onceward_notable_events_total{onceward_event=~"takeover"}[30m])) + (clamp_min(max by (onceward_namespace) (delta(onceward_unfinished_records{onceward_state=~"unknown"}[30m])), 0) or sum by (onceward_namespace) (increase(onceward_notable_events_total{onceward_event=~"takeover"}[30m])) * 0)) / clamp_min(sum by (onceward_namespace) (increase(onceward_starts_total[30m])), 1) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: More than 1 % of the attempts of {{ $labels.onceward_namespace }} end without anybody saying how
          description: Workers crash, are killed, or outlast their leases. Look for restarts and for leases that are too short; `onceward list --state unknown` names the records, `onceward resolve` settles one.
      - alert: OncewardUnknownRecords
        expr: max by (onceward_namespace, onceward_state) (onceward_unfinished_records{onceward_state=~"unknown"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} effects of {{ $labels.onceward_namespace }} may or may not have happened"
          description: Nobody has come back for them in a quarter of an hour. Look at the target, then `onceward resolve`.
      - alert: OncewardOldestUnfinished
        expr: max by (onceward_namespace) (onceward_unfinished_records_oldest_age_seconds{onceward_state=~"unknown|retryable|dead_lettered"}) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: An effect of {{ $labels.onceward_namespace }} has been unfinished for more than an hour
          description: "`onceward list` shows the oldest first. A retryable one waits for a caller who does not come."
      - alert: OncewardZombieCompletions
        expr: sum by (onceward_namespace) (increase(onceward_calls_total{onceward_call=~"Complete",onceward_outcome=~"fenced|superseded"}[15m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: Attempts of {{ $labels.onceward_namespace }} completed after another had taken over
          description: Each of these effects may have run twice, unless a row in its own transaction guards it. Lengthen the lease or renew it; choose HOLD where twice is worse than late. Their traces link to the run that began the record.
      - alert: OncewardRetryStorm
        expr: sum by (onceward_namespace) (rate(onceward_calls_total{onceward_call=~"Begin",onceward_outcome=~"replay|in_progress|mismatch|unresolved|backing_off"}[5m])) / clamp_min(sum by (onceward_namespace) (rate(onceward_starts_total[5m])), 1 / 3600) > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Callers of {{ $labels.onceward_namespace }} ask {{ $value }} times for each effect that starts
          description: Someone retries without back-off. `onceward stats` names the effects and the records asked for most.
      - alert: OncewardRecordRetried
        expr: max by (onceward_namespace) (onceward_top_duplicates) > 100
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: One id of {{ $labels.onceward_namespace }} came {{ $value }} times within ten minutes
          description: A caller is in a loop, or uses one key for many effects. `onceward stats` shows the key.
      - alert: OncewardSequenceGaps
        expr: sum by (onceward_namespace) (rate(onceward_calls_total{onceward_call=~"Begin",onceward_outcome=~"gap"}[15m])) > 0.1
        for: 15m
        labels:
          severity: info
        annotations:
          summary: Events of {{ $labels.onceward_namespace }} keep arriving ahead of their turn
          description: "A predecessor is missing or failed: `onceward sequence get` says which is next, `skip` passes over it."
      - alert: OncewardWebhooksRefused
        expr: sum by (onceward_webhook_path) (increase(onceward_webhooks_total{onceward_webhook_result=~"unsigned|malformed|wrong_signature|too_old|too_new|id_missing|id_reused|unordered|too_long"}[15m])) / clamp_min(sum by (onceward_webhook_path) (increase(onceward_webhooks_total[15m])), 10) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: More than a tenth of the webhooks that come to {{ $labels.onceward_webhook_path }} are refused
          description: Mostly the sender's secret was changed, or a clock goes wrong; else strangers knock. The log says of each what mends it, and webhooks.md how to change a secret. Senders give up after hours or days.
  - name: onceward store
    rules:
      - alert: OncewardShardDown
        expr: min by (onceward_shard) (onceward_shard_up) < 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Shard {{ $labels.onceward_shard }} is not served by every sidecar
          description: Its records answer UNAVAILABLE. `/readyz` and `onceward info` say why.
      - alert: OncewardLeaseNodeDown
        expr: min by (onceward_node) (onceward_lease_node_up) < 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Lease node {{ $labels.onceward_node }} does not vote
          description: Leases go on while a majority votes. `onceward info` says why it does not.
      - alert: OncewardGapWindow
        expr: max(onceward_gap_windows) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: The store has lost acknowledged records
          description: Effects of the window that `onceward info` names may run again. The alert ends when no result of then would be kept any more (`retention`).
      - alert: OncewardEvictedRecords
        expr: sum by (onceward_shard) (increase(onceward_evicted_records_total[10m])) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: Redis of shard {{ $labels.onceward_shard }} drops keys for want of memory
          description: "Set maxmemory-policy to noeviction and give it memory: each dropped record is an effect that may run twice."
      - alert: OncewardRestoredCompletions
        expr: sum by (onceward_namespace) (increase(onceward_notable_events_total{onceward_event=~"restored_completion"}[15m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: Completions of {{ $labels.onceward_namespace }} found no record, and were taken as the truth
          description: "The store lost records while their attempts ran: look for a flush, a failover or an eviction."
      - alert: OncewardUnguardedStarts
        expr: sum by (onceward_namespace) (increase(onceward_notable_events_total{onceward_event=~"unguarded_start"}[15m])) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: Effects of {{ $labels.onceward_namespace }} run without a record, since the store is unreachable
          description: "`fail_open` is set. Mend the store, or set it to false if twice is worse than not at all."
      - alert: OncewardConfigurationWarning
        expr: sum by (instance) (onceward_warnings or onceward_gap_windows * 0) > 0
        for: 10m
        labels:
          severity: info
        annotations:
          summary: "{{ $value }} findings stand about the store of {{ $labels.instance }}"
          description: "`onceward info` lists them with what to do."
      - alert: OncewardStoreSlow
        expr: histogram_quantile(0.99, sum by (le, onceward_transition) (rate(onceward_store_operation_duration_seconds_bucket{onceward_transition=~"begin.*|complete.*|renew|checkpoint|release"}[10m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: One in a hundred {{ $labels.onceward_transition }} takes the store more than half a second
          description: "Compare with the time of the RPCs: if both rise the store or the network to it is slow."
      - alert: OncewardSweepBehind
        expr: max by (instance) (onceward_sweep_lag_seconds) > 600
        for: 15m
        labels:
          severity: info
        annotations:
          summary: What has expired on {{ $labels.instance }} lies on disk ten minutes longer than it need
          description: More expires than is swept in half of the time; nobody is answered wrongly. Shorten no retention below need.
  - name: onceward process
    rules:
      - alert: OncewardErrors
        expr: sum(rate(onceward_errors_total{error_type=~"STORE_UNAVAILABLE|SHARD_TABLE_CHANGED|STORE_DAMAGED|OVERLOADED|RESPONSE_TOO_LARGE|SHUTTING_DOWN|INTERNAL"}[5m])) / clamp_min(sum(rate(onceward_calls_total[5m])), 1) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: More than 1 % of the calls end in an error that is not the caller's
          description: errors.md says what each `error_type` of onceward_errors_total means. Callers who see it run nothing.
      - alert: OncewardWaitersSaturated
        expr: max by (instance) (onceward_waiting_calls / onceward_waiting_calls_limit) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Nearly all places to wait on {{ $labels.instance }} are taken
          description: Over the limit a call is answered IN_PROGRESS or BUSY at once. Raise ONCEWARD_WAITERS or wait less.
      - alert: OncewardInFlightSaturated
        expr: max by (instance) (onceward_in_flight_calls / onceward_in_flight_calls_limit) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} works on nearly as many calls as it takes"
          description: Over the limit calls are refused as OVERLOADED. More sidecars, batches, or a faster store.
  - name: onceward http
    rules:
      - alert: OncewardHttpUnavailable
        expr: sum by (instance) (rate(onceward_http_requests_total{onceward_http_answer=~"unavailable|service_unreachable"}[5m])) / clamp_min(sum by (instance) (rate(onceward_http_requests_total[5m])), 1) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: More than 1 % of the requests in front of the service at {{ $labels.instance }} are refused with 503
          description: "None of them was carried out. `unavailable`: the store does not answer, see `/readyz`, or http.body_memory is too small; `service_unreachable`: nothing listens at ONCEWARD_HTTP_UPSTREAM."
      - alert: OncewardHttpOutcomeUnknown
        expr: sum by (instance) (increase(onceward_http_requests_total{onceward_http_answer=~"outcome_unknown"}[15m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: Callers at {{ $labels.instance }} get 409, since nobody knows whether their first request was carried out
          description: "The service answered 5xx or was killed. `onceward list --state unknown` names the keys: look into the service's data, then `onceward resolve`."
      - alert: OncewardHttpNotRecorded
        expr: sum by (instance) (increase(onceward_http_requests_total{onceward_http_answer=~"not_recorded"}[15m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: Answers at {{ $labels.instance }} were sent before they could be recorded
          description: Their keys are held, and a retry gets 409. Look why the store did not answer.
      - alert: OncewardHttpInProgress
        expr: sum by (instance) (rate(onceward_http_requests_total{onceward_http_answer=~"in_progress"}[15m])) / clamp_min(sum by (instance) (rate(onceward_http_requests_total{onceward_http_answer=~"carried_out"}[15m])), 1) > 0.05
        for: 15m
        labels:
          severity: info
        annotations:
          summary: Callers at {{ $labels.instance }} repeat requests that are still being worked on
          description: The service takes longer than they wait. Raise their time-out, or `wait` of the route.
      - alert: OncewardHttpNoRequests
        expr: max by (instance) (onceward_uptime_seconds and onceward_http_listening == 1 unless on (job, instance) (onceward_http_requests_total > 0 or onceward_webhooks_total > 0)) > 3600
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: The guard at {{ $labels.instance }} has received no request since it started over an hour ago
          description: Traffic may be bypassing the guard. On Kubernetes, set the Service's `targetPort` to the name of the guarded port, not its number. Elsewhere, point clients at ONCEWARD_HTTP_LISTEN.
