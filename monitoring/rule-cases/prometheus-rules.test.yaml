# Generated from monitoring/rule-cases/rule-cases.ts by `npm run generate`; do not edit.
# To run: promtool test rules prometheus-rules.test.yaml
rule_files:
  - ../prometheus-rules.yaml
evaluation_interval: 1m
tests:
  - name: "OncewardUnknownBurn: three in a hundred attempts are taken over"
    interval: 1m
    input_series:
      - series: onceward_starts_total{job="onceward",instance="a",onceward_namespace="pay",onceward_attempt="1"}
        values: 0+100x60
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="takeover"}
        values: 0+3x60
      - series: onceward_unfinished_records{job="onceward",instance="a",onceward_namespace="pay",onceward_state="unknown"}
        values: "0x60"
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardUnknownBurn
        exp_alerts:
          - exp_labels:
              severity: critical
              onceward_namespace: pay
            exp_annotations:
              summary: More than 1% of attempts in pay end with an unknown outcome
              description: "Console: Records > By cause. Command: `onceward list --group --state unknown`. Workers crash, are killed or outlast their leases. Check for restarts and short leases. List the records with `onceward list --state unknown`, then run `onceward resolve`."
  - name: "OncewardUnknownBurn: nobody takes over, and unknown records pile up"
    interval: 1m
    input_series:
      - series: onceward_starts_total{job="onceward",instance="a",onceward_namespace="pay",onceward_attempt="1"}
        values: 0+100x60
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="takeover"}
        values: "0x60"
      - series: onceward_unfinished_records{job="onceward",instance="a",onceward_namespace="pay",onceward_state="unknown"}
        values: 0+3x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardUnknownBurn
        exp_alerts:
          - exp_labels:
              severity: critical
              onceward_namespace: pay
            exp_annotations:
              summary: More than 1% of attempts in pay end with an unknown outcome
              description: "Console: Records > By cause. Command: `onceward list --group --state unknown`. Workers crash, are killed or outlast their leases. Check for restarts and short leases. List the records with `onceward list --state unknown`, then run `onceward resolve`."
  - name: "OncewardUnknownBurn: one in a thousand is taken over, and unknown records are resolved"
    interval: 1m
    input_series:
      - series: onceward_starts_total{job="onceward",instance="a",onceward_namespace="pay",onceward_attempt="1"}
        values: 0+1000x60
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="takeover"}
        values: 0+1x60
      - series: onceward_unfinished_records{job="onceward",instance="a",onceward_namespace="pay",onceward_state="unknown"}
        values: 100-1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardUnknownBurn
        exp_alerts: []
  - name: "OncewardUnknownRecords: three records stay unknown, and two sidecars count the same ones"
    interval: 1m
    input_series:
      - series: onceward_unfinished_records{job="onceward",instance="a",onceward_namespace="pay",onceward_state="unknown"}
        values: 3x30
      - series: onceward_unfinished_records{job="onceward",instance="b",onceward_namespace="pay",onceward_state="unknown"}
        values: 3x30
      - series: onceward_unfinished_records{job="onceward",instance="a",onceward_namespace="pay",onceward_state="in_progress"}
        values: 50x30
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardUnknownRecords
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
              onceward_state: unknown
            exp_annotations:
              summary: 3 effects of pay may or may not have happened
              description: "Console: Records > Reconcile. Command: `onceward reconcile`. No client has retried them for 15 minutes. Check the target system, then run `onceward resolve`."
  - name: "OncewardUnknownRecords: unknown records are taken over before a quarter of an hour"
    interval: 1m
    input_series:
      - series: onceward_unfinished_records{job="onceward",instance="a",onceward_namespace="pay",onceward_state="unknown"}
        values: 3x10 0x20
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardUnknownRecords
        exp_alerts: []
  - name: "OncewardOldestUnfinished: one has waited for a retry for more than an hour"
    interval: 1m
    input_series:
      - series: onceward_unfinished_records_oldest_age_seconds{job="onceward",instance="a",onceward_namespace="pay",onceward_state="retryable"}
        values: 3000+60x30
      - series: onceward_unfinished_records_oldest_age_seconds{job="onceward",instance="a",onceward_namespace="pay",onceward_state="unknown"}
        values: "0x30"
    alert_rule_test:
      - eval_time: 25m
        alertname: OncewardOldestUnfinished
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
            exp_annotations:
              summary: An effect of pay has been unfinished for more than an hour
              description: "Console: Records. Command: `onceward list --older-than 1h`. `onceward list` shows the oldest first. A retryable record stays unfinished until a client retries."
  - name: "OncewardOldestUnfinished: a long effect runs, and renews its lease"
    interval: 1m
    input_series:
      - series: onceward_unfinished_records_oldest_age_seconds{job="onceward",instance="a",onceward_namespace="pay",onceward_state="in_progress"}
        values: 80000+60x30
      - series: onceward_unfinished_records_oldest_age_seconds{job="onceward",instance="a",onceward_namespace="pay",onceward_state="retryable"}
        values: 60x30
    alert_rule_test:
      - eval_time: 25m
        alertname: OncewardOldestUnfinished
        exp_alerts: []
  - name: "OncewardZombieCompletions: a zombie comes back"
    interval: 1m
    input_series:
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Complete",onceward_outcome="fenced"}
        values: 0x5 1x15
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Complete",onceward_outcome="stored"}
        values: 0+10x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardZombieCompletions
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
            exp_annotations:
              summary: Attempts of pay completed after another had taken over
              description: "Console: Records > Find a key. Command: `onceward find`. These effects may have run twice, unless an effect row in the same transaction protects them. Lengthen or renew the lease. Use HOLD if a duplicate is worse than a delay. Their traces link to the first attempt."
  - name: "OncewardZombieCompletions: the last zombie came long ago"
    interval: 1m
    input_series:
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Complete",onceward_outcome="fenced"}
        values: 4x60
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Complete",onceward_outcome="stored"}
        values: 0+10x60
    alert_rule_test:
      - eval_time: 50m
        alertname: OncewardZombieCompletions
        exp_alerts: []
  - name: "OncewardRetryStorm: twenty duplicates come for each start"
    interval: 1m
    input_series:
      - series: onceward_starts_total{job="onceward",instance="a",onceward_namespace="pay",onceward_attempt="1"}
        values: 0+60x30
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="replay"}
        values: 0+600x30
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="in_progress"}
        values: 0+600x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardRetryStorm
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
            exp_annotations:
              summary: Clients in pay send 20 duplicates per started effect
              description: "Console: Retries. Command: `onceward stats --retries`. A client retries without backoff. `onceward stats` shows the most retried operations and records."
  - name: "OncewardRetryStorm: every effect is asked for twice"
    interval: 1m
    input_series:
      - series: onceward_starts_total{job="onceward",instance="a",onceward_namespace="pay",onceward_attempt="1"}
        values: 0+600x30
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="replay"}
        values: 0+600x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardRetryStorm
        exp_alerts: []
  - name: "OncewardRetryStorm: a single duplicate comes while nothing starts"
    interval: 1m
    input_series:
      - series: onceward_starts_total{job="onceward",instance="a",onceward_namespace="pay",onceward_attempt="1"}
        values: 5x30
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="replay"}
        values: 0x10 1x20
    alert_rule_test:
      - eval_time: 25m
        alertname: OncewardRetryStorm
        exp_alerts: []
  - name: "OncewardRecordRetried: one id comes four hundred times"
    interval: 1m
    input_series:
      - series: onceward_top_duplicates{job="onceward",instance="a",onceward_namespace="pay"}
        values: 0 400x10
    alert_rule_test:
      - eval_time: 5m
        alertname: OncewardRecordRetried
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
            exp_annotations:
              summary: One key in pay was retried 400 times within ten minutes
              description: "Console: Retries. Command: `onceward stats`. A caller is in a loop, or uses one key for many effects. `onceward stats` shows the key."
  - name: "OncewardRecordRetried: a patient caller retries"
    interval: 1m
    input_series:
      - series: onceward_top_duplicates{job="onceward",instance="a",onceward_namespace="pay"}
        values: 12x10
    alert_rule_test:
      - eval_time: 5m
        alertname: OncewardRecordRetried
        exp_alerts: []
  - name: "OncewardSequenceGaps: ten events a minute come ahead of their turn"
    interval: 1m
    input_series:
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="gap"}
        values: 0+10x60
    alert_rule_test:
      - eval_time: 40m
        alertname: OncewardSequenceGaps
        exp_alerts:
          - exp_labels:
              severity: info
              onceward_namespace: pay
            exp_annotations:
              summary: Events in pay keep arriving out of order
              description: "Console: Streams. Command: `onceward sequence list`. An earlier event is missing or failed. Find it with `onceward sequence get`; `sequence skip` skips it."
  - name: "OncewardSequenceGaps: a few came early once"
    interval: 1m
    input_series:
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="gap"}
        values: 0x10 20x50
    alert_rule_test:
      - eval_time: 40m
        alertname: OncewardSequenceGaps
        exp_alerts: []
  - name: "OncewardWebhooksRefused: a sender's secret has changed"
    interval: 1m
    input_series:
      - series: onceward_webhooks_total{job="onceward",instance="a",onceward_webhook_path="/hooks/pay",onceward_webhook_result="taken"}
        values: 0+9x20 180x20
      - series: onceward_webhooks_total{job="onceward",instance="a",onceward_webhook_path="/hooks/pay",onceward_webhook_result="wrong_signature"}
        values: 0x20 0+9x20
    alert_rule_test:
      - eval_time: 38m
        alertname: OncewardWebhooksRefused
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_webhook_path: /hooks/pay
            exp_annotations:
              summary: More than 10% of webhooks to /hooks/pay are rejected
              description: "Console: Records > Find a key. Command: `onceward find`. Usual causes are a rotated secret, clock skew or unauthorized senders. The log gives the fix for each rejection, and webhooks.md explains secret rotation. Senders stop retrying after hours or days."
  - name: "OncewardWebhooksRefused: a stranger knocks now and then where little comes"
    interval: 1m
    input_series:
      - series: onceward_webhooks_total{job="onceward",instance="a",onceward_webhook_path="/hooks/pay",onceward_webhook_result="taken"}
        values: 0x20 1x20
      - series: onceward_webhooks_total{job="onceward",instance="a",onceward_webhook_path="/hooks/pay",onceward_webhook_result="unsigned"}
        values: 0x20 1x20
    alert_rule_test:
      - eval_time: 25m
        alertname: OncewardWebhooksRefused
        exp_alerts: []
  - name: "OncewardShardDown: one of two sidecars cannot reach one of two shards"
    interval: 1m
    input_series:
      - series: onceward_shard_up{job="onceward",instance="a",onceward_shard="a"}
        values: 1x10
      - series: onceward_shard_up{job="onceward",instance="a",onceward_shard="b"}
        values: 1x10
      - series: onceward_shard_up{job="onceward",instance="c",onceward_shard="b"}
        values: 1x3 0x7
    alert_rule_test:
      - eval_time: 6m
        alertname: OncewardShardDown
        exp_alerts:
          - exp_labels:
              severity: critical
              onceward_shard: b
            exp_annotations:
              summary: Shard b is not served by every sidecar
              description: "Console: Health. Command: `onceward info`. Calls for its records return UNAVAILABLE. `/readyz` and `onceward info` give the reason."
  - name: "OncewardShardDown: a shard is away for a moment"
    interval: 1m
    input_series:
      - series: onceward_shard_up{job="onceward",instance="a",onceward_shard="a"}
        values: 1x3 0 1x6
    alert_rule_test:
      - eval_time: 6m
        alertname: OncewardShardDown
        exp_alerts: []
  - name: "OncewardLeaseNodeDown: a lease node is away for long"
    interval: 1m
    input_series:
      - series: onceward_lease_node_up{job="onceward",instance="a",onceward_node="h1:6379"}
        values: 1 0x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardLeaseNodeDown
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_node: h1:6379
            exp_annotations:
              summary: Lease node h1:6379 does not vote
              description: "Console: Health. Command: `onceward info`. Leases keep working while a majority votes. `onceward info` gives the reason."
  - name: "OncewardLeaseNodeDown: a lease node restarts"
    interval: 1m
    input_series:
      - series: onceward_lease_node_up{job="onceward",instance="a",onceward_node="h1:6379"}
        values: 1 0x2 1x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardLeaseNodeDown
        exp_alerts: []
  - name: "OncewardGapWindow: a flush was noticed"
    interval: 1m
    input_series:
      - series: onceward_gap_windows{job="onceward",instance="a"}
        values: 0x3 1x10
    alert_rule_test:
      - eval_time: 5m
        alertname: OncewardGapWindow
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: The store has lost acknowledged records
              description: "Console: Health. Command: `onceward info`. Effects from the time window shown by `onceward info` may run again. The alert clears when the lost results would have expired (`retention`)."
  - name: "OncewardGapWindow: nothing was lost"
    interval: 1m
    input_series:
      - series: onceward_gap_windows{job="onceward",instance="a"}
        values: "0x10"
    alert_rule_test:
      - eval_time: 5m
        alertname: OncewardGapWindow
        exp_alerts: []
  - name: "OncewardEvictedRecords: a full Redis drops keys"
    interval: 1m
    input_series:
      - series: onceward_evicted_records_total{job="onceward",instance="a",onceward_shard="a"}
        values: 0x5 100+100x10
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardEvictedRecords
        exp_alerts:
          - exp_labels:
              severity: critical
              onceward_shard: a
            exp_annotations:
              summary: Redis is evicting keys on shard a
              description: "Console: Health. Command: `onceward info`. Set maxmemory-policy to noeviction and add memory. The effect of each evicted record may run twice."
  - name: "OncewardEvictedRecords: it did before this sidecar came"
    interval: 1m
    input_series:
      - series: onceward_evicted_records_total{job="onceward",instance="a",onceward_shard="a"}
        values: 100x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardEvictedRecords
        exp_alerts: []
  - name: "OncewardRestoredCompletions: a completion finds no record"
    interval: 1m
    input_series:
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="restored_completion"}
        values: 0x5 1x10
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardRestoredCompletions
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
            exp_annotations:
              summary: Completions in pay restored missing records
              description: "Console: Health. Command: `onceward info`. The store lost records while their attempts ran: look for a flush, a failover or an eviction."
  - name: "OncewardRestoredCompletions: completions come late only"
    interval: 1m
    input_series:
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="restored_completion"}
        values: "0x15"
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="late_completion"}
        values: 0+1x15
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardRestoredCompletions
        exp_alerts: []
  - name: "OncewardUnguardedStarts: the store is away and effects run all the same"
    interval: 1m
    input_series:
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="unguarded_start"}
        values: 0x5 0+7x10
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardUnguardedStarts
        exp_alerts:
          - exp_labels:
              severity: critical
              onceward_namespace: pay
            exp_annotations:
              summary: Effects of pay run without a record, since the store is unreachable
              description: "Console: Health. Command: `onceward info`. `fail_open` is set. Fix the store, or disable `fail_open` if a duplicate is worse than a failed call."
  - name: "OncewardUnguardedStarts: none runs so"
    interval: 1m
    input_series:
      - series: onceward_notable_events_total{job="onceward",instance="a",onceward_namespace="pay",onceward_event="unguarded_start"}
        values: "0x15"
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardUnguardedStarts
        exp_alerts: []
  - name: "OncewardConfigurationWarning: Redis may evict and does not persist"
    interval: 1m
    input_series:
      - series: onceward_gap_windows{job="onceward",instance="a"}
        values: "0x30"
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="MAXMEMORY_POLICY"}
        values: 1x30
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="NO_PERSISTENCE"}
        values: 1x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardConfigurationWarning
        exp_alerts:
          - exp_labels:
              severity: info
              instance: a
            exp_annotations:
              summary: The store of a has 2 active warnings
              description: "Console: Health. Command: `onceward info`. `onceward info` lists the warnings and their fixes."
  - name: "OncewardConfigurationWarning: there is nothing to find"
    interval: 1m
    input_series:
      - series: onceward_gap_windows{job="onceward",instance="a"}
        values: "0x30"
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardConfigurationWarning
        exp_alerts: []
  - name: "OncewardStoreSlow: two in a hundred take a second"
    interval: 1m
    input_series:
      - series: onceward_store_operation_duration_seconds_bucket{job="onceward",instance="a",onceward_transition="begin",le="0.5"}
        values: 0+98x40
      - series: onceward_store_operation_duration_seconds_bucket{job="onceward",instance="a",onceward_transition="begin",le="1"}
        values: 0+100x40
      - series: onceward_store_operation_duration_seconds_bucket{job="onceward",instance="a",onceward_transition="begin",le="+Inf"}
        values: 0+100x40
    alert_rule_test:
      - eval_time: 30m
        alertname: OncewardStoreSlow
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_transition: begin
            exp_annotations:
              summary: The p99 store latency of begin exceeds 500 ms
              description: "Console: Overview. Command: `onceward info`. Compare with the RPC latency. If both rise, the store or the network to it is slow."
  - name: "OncewardStoreSlow: all are quick"
    interval: 1m
    input_series:
      - series: onceward_store_operation_duration_seconds_bucket{job="onceward",instance="a",onceward_transition="begin",le="0.5"}
        values: 0+100x40
      - series: onceward_store_operation_duration_seconds_bucket{job="onceward",instance="a",onceward_transition="begin",le="1"}
        values: 0+100x40
      - series: onceward_store_operation_duration_seconds_bucket{job="onceward",instance="a",onceward_transition="begin",le="+Inf"}
        values: 0+100x40
    alert_rule_test:
      - eval_time: 30m
        alertname: OncewardStoreSlow
        exp_alerts: []
  - name: "OncewardSweepBehind: the sweep falls behind"
    interval: 1m
    input_series:
      - series: onceward_sweep_lag_seconds{job="onceward",instance="a",onceward_shard="main"}
        values: 0+60x60
    alert_rule_test:
      - eval_time: 40m
        alertname: OncewardSweepBehind
        exp_alerts:
          - exp_labels:
              severity: info
              instance: a
            exp_annotations:
              summary: The sweep of expired records on a is more than ten minutes behind
              description: "Console: Health. Command: `onceward info`. The sweep runs at most half the time and cannot keep up. Expired records use disk space until it catches up. Responses stay correct, so do not shorten the retention."
  - name: "OncewardSweepBehind: it catches up"
    interval: 1m
    input_series:
      - series: onceward_sweep_lag_seconds{job="onceward",instance="a",onceward_shard="main"}
        values: 700x5 0x50
    alert_rule_test:
      - eval_time: 40m
        alertname: OncewardSweepBehind
        exp_alerts: []
  - name: "OncewardErrors: the store is away for one call in ten"
    interval: 1m
    input_series:
      - series: onceward_errors_total{job="onceward",instance="a",error_type="STORE_UNAVAILABLE"}
        values: 0+100x30
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="started"}
        values: 0+900x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardErrors
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: More than 1% of calls fail with a server error
              description: "Console: Health. Command: `onceward info`. errors.md explains each `error_type` of onceward_errors_total. Clients start no effect after an error."
  - name: "OncewardErrors: a full inbox has its own alert"
    interval: 1m
    input_series:
      - series: onceward_errors_total{job="onceward",instance="a",error_type="INBOX_FULL"}
        values: 0+900x30
      - series: onceward_errors_total{job="onceward",instance="a",error_type="STORE_UNAVAILABLE"}
        values: "0x30"
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="started"}
        values: 0+900x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardErrors
        exp_alerts: []
  - name: "OncewardErrors: callers send nonsense"
    interval: 1m
    input_series:
      - series: onceward_errors_total{job="onceward",instance="a",error_type="INVALID_ARGUMENT"}
        values: 0+900x30
      - series: onceward_errors_total{job="onceward",instance="a",error_type="STORE_UNAVAILABLE"}
        values: "0x30"
      - series: onceward_calls_total{job="onceward",instance="a",onceward_namespace="pay",onceward_call="Begin",onceward_outcome="started"}
        values: 0+900x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardErrors
        exp_alerts: []
  - name: "OncewardWaitersSaturated: nine of ten places are taken"
    interval: 1m
    input_series:
      - series: onceward_waiting_calls{job="onceward",instance="a"}
        values: 90x20
      - series: onceward_waiting_calls_limit{job="onceward",instance="a"}
        values: 100x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardWaitersSaturated
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
            exp_annotations:
              summary: a is close to its limit of waiting calls
              description: "Console: Retries. Command: `onceward stats`. Above the limit, calls return IN_PROGRESS or BUSY immediately. Raise ONCEWARD_WAITERS or wait less."
  - name: "OncewardWaitersSaturated: a wave of waiters comes and goes"
    interval: 1m
    input_series:
      - series: onceward_waiting_calls{job="onceward",instance="a"}
        values: 90x3 10x17
      - series: onceward_waiting_calls_limit{job="onceward",instance="a"}
        values: 100x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardWaitersSaturated
        exp_alerts: []
  - name: "OncewardInFlightSaturated: the process is nearly full"
    interval: 1m
    input_series:
      - series: onceward_in_flight_calls{job="onceward",instance="a"}
        values: 4000x20
      - series: onceward_in_flight_calls_limit{job="onceward",instance="a"}
        values: 4096x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInFlightSaturated
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
            exp_annotations:
              summary: a is close to its limit of calls in flight
              description: "Console: Health. Command: `onceward stats`. Above the limit, calls are rejected as OVERLOADED. Add sidecars, use batches or speed up the store."
  - name: "OncewardInFlightSaturated: there is room"
    interval: 1m
    input_series:
      - series: onceward_in_flight_calls{job="onceward",instance="a"}
        values: 400x20
      - series: onceward_in_flight_calls_limit{job="onceward",instance="a"}
        values: 4096x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInFlightSaturated
        exp_alerts: []
  - name: "OncewardHttpUnavailable: the store is away"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="unavailable"}
        values: 0+60x30
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="carried_out"}
        values: 0+600x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardHttpUnavailable
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: a
            exp_annotations:
              summary: The HTTP proxy at a rejects more than 1% of requests with 503
              description: "Console: Health. Command: `onceward info`. These requests were not executed. `unavailable`: the store is not responding (see `/readyz`), or http.body_memory is too small. `service_unreachable`: nothing listens at ONCEWARD_HTTP_UPSTREAM."
  - name: "OncewardHttpUnavailable: one request met a restart of the service"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="service_unreachable"}
        values: 0x10 1x20
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="carried_out"}
        values: 0+600x30
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardHttpUnavailable
        exp_alerts: []
  - name: "OncewardHttpOutcomeUnknown: somebody comes back for a request that ended with 500"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="outcome_unknown"}
        values: 0x5 1x15
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardHttpOutcomeUnknown
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
            exp_annotations:
              summary: Clients of a get 409 because the outcome of their first request is unknown
              description: "Console: Records > By cause. Command: `onceward list --group --state unknown`. The upstream returned 5xx or was killed. List the keys with `onceward list --state unknown`, check the upstream's data, then run `onceward resolve`."
  - name: "OncewardHttpOutcomeUnknown: all is well"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="outcome_unknown"}
        values: "0x20"
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="carried_out"}
        values: 0+600x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardHttpOutcomeUnknown
        exp_alerts: []
  - name: "OncewardHttpNotRecorded: the store went away while the service worked"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="not_recorded"}
        values: 0x5 3x15
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardHttpNotRecorded
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
            exp_annotations:
              summary: Responses at a were sent before they could be recorded
              description: "Console: Records > By cause. Command: `onceward list --group --state unknown`. Their keys are held, and a retry gets 409. Check why the store did not respond."
  - name: "OncewardHttpNotRecorded: every answer is recorded"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="not_recorded"}
        values: "0x20"
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="carried_out"}
        values: 0+600x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardHttpNotRecorded
        exp_alerts: []
  - name: "OncewardHttpInProgress: one in six requests comes too early"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="in_progress"}
        values: 0+100x60
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="carried_out"}
        values: 0+600x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardHttpInProgress
        exp_alerts:
          - exp_labels:
              severity: info
              instance: a
            exp_annotations:
              summary: Clients of a retry requests that are still in progress
              description: "Console: Records. Command: `onceward list --state in-progress`. The upstream is slower than the clients' timeout. Raise that timeout or the route's `wait`."
  - name: "OncewardHttpInProgress: a few are repeated early"
    interval: 1m
    input_series:
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="in_progress"}
        values: 0+1x60
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="carried_out"}
        values: 0+600x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardHttpInProgress
        exp_alerts: []
  - name: "OncewardHttpNoRequests: a Service bypasses the guard"
    interval: 1m
    input_series:
      - series: onceward_uptime_seconds{job="onceward",instance="a"}
        values: 0+60x90
      - series: onceward_http_listening{job="onceward",instance="a"}
        values: 1x90
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="passed"}
        values: "0x90"
    alert_rule_test:
      - eval_time: 61m
        alertname: OncewardHttpNoRequests
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
            exp_annotations:
              summary: The guard at a has received no request since it started over an hour ago
              description: "Console: Overview. Command: `onceward stats`. Traffic may be bypassing the guard. On Kubernetes, set the Service's `targetPort` to the name of the guarded port, not its number. Elsewhere, point clients at ONCEWARD_HTTP_LISTEN."
  - name: "OncewardHttpNoRequests: the first hour has not passed"
    interval: 1m
    input_series:
      - series: onceward_uptime_seconds{job="onceward",instance="a"}
        values: 0+60x90
      - series: onceward_http_listening{job="onceward",instance="a"}
        values: 1x90
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="passed"}
        values: "0x90"
    alert_rule_test:
      - eval_time: 59m
        alertname: OncewardHttpNoRequests
        exp_alerts: []
  - name: "OncewardHttpNoRequests: one request arrived before the first scrape"
    interval: 1m
    input_series:
      - series: onceward_uptime_seconds{job="onceward",instance="a"}
        values: 0+60x90
      - series: onceward_http_listening{job="onceward",instance="a"}
        values: 1x90
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="passed"}
        values: "0x90"
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="carried_out"}
        values: 1x90
    alert_rule_test:
      - eval_time: 90m
        alertname: OncewardHttpNoRequests
        exp_alerts: []
  - name: "OncewardHttpNoRequests: the proxy receives only webhooks"
    interval: 1m
    input_series:
      - series: onceward_uptime_seconds{job="onceward",instance="a"}
        values: 0+60x90
      - series: onceward_http_listening{job="onceward",instance="a"}
        values: 1x90
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="passed"}
        values: "0x90"
      - series: onceward_webhooks_total{job="onceward",instance="a",onceward_webhook_path="/hooks/pay",onceward_webhook_result="taken"}
        values: 0x5 1x85
    alert_rule_test:
      - eval_time: 90m
        alertname: OncewardHttpNoRequests
        exp_alerts: []
  - name: "OncewardHttpNoRequests: the sidecar has no guard"
    interval: 1m
    input_series:
      - series: onceward_uptime_seconds{job="onceward",instance="a"}
        values: 0+60x90
      - series: onceward_http_listening{job="onceward",instance="a"}
        values: "0x90"
      - series: onceward_http_requests_total{job="onceward",instance="a",onceward_http_answer="passed"}
        values: "0x90"
    alert_rule_test:
      - eval_time: 90m
        alertname: OncewardHttpNoRequests
        exp_alerts: []
  - name: "OncewardInboxRejecting: one event finds the backlog full"
    interval: 1m
    input_series:
      - series: onceward_inbox_events_total{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_result="full"}
        values: 0x5 1x15
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInboxRejecting
        exp_alerts:
          - exp_labels:
              severity: critical
              job: onceward
              onceward_inbox_source: orders
            exp_annotations:
              summary: The inbox rejected events for orders
              description: "Console: Inbox. Command: `onceward inbox status`. The backlog, the disk or Redis is full, the store is unavailable, or bodies exceed http.body_max or http.body_memory. The sidecar's log has the cause and id of each rejected webhook. Afterwards, redeliver the events of senders that do not retry, such as GitHub."
  - name: "OncewardInboxRejecting: a sender repeats its events"
    interval: 1m
    input_series:
      - series: onceward_inbox_events_total{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_result="full"}
        values: "0x20"
      - series: onceward_inbox_events_total{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_result="duplicate"}
        values: 0+60x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInboxRejecting
        exp_alerts: []
  - name: "OncewardInboxFilling: the backlog grows"
    interval: 1m
    input_series:
      - series: onceward_inbox_fill_ratio{instance="a",job="onceward",onceward_inbox_source="orders"}
        values: 0+0.05x20
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardInboxFilling
        exp_alerts:
          - exp_labels:
              severity: warning
              job: onceward
              onceward_inbox_source: orders
            exp_annotations:
              summary: The backlog of orders is more than 80% full
              description: "Console: Inbox. Command: `onceward inbox status`. At 100%, new events are rejected for all targets. Find the slow target with `onceward inbox status` and fix it, or raise `backlog_bytes` and `backlog_entries`."
  - name: "OncewardInboxFilling: two sidecars report the same half-full backlog"
    interval: 1m
    input_series:
      - series: onceward_inbox_fill_ratio{instance="a",job="onceward",onceward_inbox_source="orders"}
        values: 0.5x20
      - series: onceward_inbox_fill_ratio{instance="b",job="onceward",onceward_inbox_source="orders"}
        values: 0.5x20
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardInboxFilling
        exp_alerts: []
  - name: "OncewardInboxDeadLetters: two sidecars report the same dead letter"
    interval: 1m
    input_series:
      - series: onceward_inbox_entries{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_state="dead"}
        values: 0x5 1x15
      - series: onceward_inbox_entries{instance="b",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_state="dead"}
        values: 0x5 1x15
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInboxDeadLetters
        exp_alerts:
          - exp_labels:
              severity: warning
              job: onceward
              onceward_inbox_source: orders
              onceward_inbox_target: audit
            exp_annotations:
              summary: Events of orders have no attempts left for audit
              description: "Console: Inbox. Command: `onceward inbox redrive`. See their errors with `onceward inbox list --state dead`. Fix the target and run `onceward inbox redrive`, or run `onceward inbox discard`. Dead letters expire with `unfinished_retention`."
  - name: "OncewardInboxDeadLetters: the dead letter was redriven"
    interval: 1m
    input_series:
      - series: onceward_inbox_entries{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_state="dead"}
        values: 1x5 0x15
      - series: onceward_inbox_entries{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_state="waiting"}
        values: 9x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInboxDeadLetters
        exp_alerts: []
  - name: "OncewardInboxExpired: a dead letter expires"
    interval: 1m
    input_series:
      - series: onceward_inbox_deliveries_total{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_result="expired"}
        values: 0x5 1x15
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInboxExpired
        exp_alerts:
          - exp_labels:
              severity: critical
              job: onceward
              onceward_inbox_source: orders
              onceward_inbox_target: audit
            exp_annotations:
              summary: Dead letters of orders expired without reaching audit
              description: "Console: Inbox. Command: `onceward inbox replay`. The sidecar's error log names each event. Redrive the remaining dead letters before they expire too."
  - name: "OncewardInboxExpired: deliveries fail and are retried"
    interval: 1m
    input_series:
      - series: onceward_inbox_deliveries_total{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_result="expired"}
        values: "0x20"
      - series: onceward_inbox_deliveries_total{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_result="failed"}
        values: 0+5x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInboxExpired
        exp_alerts: []
  - name: "OncewardInboxLagging: the first event gets older"
    interval: 1m
    input_series:
      - series: onceward_inbox_lag_seconds{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit"}
        values: 0+60x30
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardInboxLagging
        exp_alerts:
          - exp_labels:
              severity: warning
              job: onceward
              onceward_inbox_source: orders
              onceward_inbox_target: audit
            exp_annotations:
              summary: Deliveries of orders to audit are more than 15 minutes behind
              description: "Console: Inbox. Command: `onceward inbox status`. If the queue has a last error, fix the target and run `onceward inbox redrive --state waiting`. If it is paused, run `onceward inbox resume`. If it is not in the settings, restore its names. Otherwise raise the target's `concurrency` or `rate`."
  - name: "OncewardInboxLagging: an old event is replayed during one scrape"
    interval: 1m
    input_series:
      - series: onceward_inbox_lag_seconds{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit"}
        values: 0x9 3600 0x10
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardInboxLagging
        exp_alerts: []
  - name: "OncewardInboxBreakerOpen: the target stays down"
    interval: 1m
    input_series:
      - series: onceward_inbox_breaker_open{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit"}
        values: 1x30
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardInboxBreakerOpen
        exp_alerts:
          - exp_labels:
              severity: warning
              job: onceward
              onceward_inbox_source: orders
              onceward_inbox_target: audit
              instance: a
            exp_annotations:
              summary: Deliveries of orders from a to audit have been failing for 15 minutes
              description: "Console: Inbox. Command: `onceward inbox status`. Events are kept, and delivery resumes automatically when a probe succeeds. Check the target, its `url` and `ca`, and any NetworkPolicy."
  - name: "OncewardInboxBreakerOpen: the target recovers in between"
    interval: 1m
    input_series:
      - series: onceward_inbox_breaker_open{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit"}
        values: 1x10 0 1x10
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardInboxBreakerOpen
        exp_alerts: []
  - name: "OncewardInboxParked: an event never arrives"
    interval: 1m
    input_series:
      - series: onceward_inbox_entries{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_state="parked"}
        values: 3x30
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardInboxParked
        exp_alerts:
          - exp_labels:
              severity: warning
              job: onceward
              onceward_inbox_source: orders
              onceward_inbox_target: audit
            exp_annotations:
              summary: Events of orders for audit have been waiting for earlier events for 15 minutes
              description: "Console: Inbox. Command: `onceward inbox gaps`. `onceward inbox gaps` lists the missing sequence numbers. Redeliver those events from the sender, or run the `onceward sequence skip` command that it prints."
  - name: "OncewardInboxParked: the missing event arrives late"
    interval: 1m
    input_series:
      - series: onceward_inbox_entries{instance="a",job="onceward",onceward_inbox_source="orders",onceward_inbox_target="audit",onceward_inbox_state="parked"}
        values: 3x10 0x20
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardInboxParked
        exp_alerts: []
  - name: "OncewardCredentialsRejected: a client keeps using a removed token"
    interval: 1m
    input_series:
      - series: onceward_access_rejections_total{job="onceward",instance="a",onceward_rejection="unknown_token"}
        values: 0+5x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardCredentialsRejected
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
              onceward_rejection: unknown_token
            exp_annotations:
              summary: "a rejected more than 10 calls in 15 minutes: unknown_token"
              description: "Console: Health. Command: `onceward whoami`. These calls were not executed; see the sidecar's log. Run `onceward whoami` with the client's environment. After a rotation, check that the client has the new credential and that the access file lists it."
  - name: "OncewardCredentialsRejected: a rotation costs two calls, and a load balancer checks the port"
    interval: 1m
    input_series:
      - series: onceward_access_rejections_total{job="onceward",instance="a",onceward_rejection="unknown_token"}
        values: 0x5 2x15
      - series: onceward_access_rejections_total{job="onceward",instance="a",onceward_rejection="handshake"}
        values: 0+12x20
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardCredentialsRejected
        exp_alerts: []
  - name: "OncewardCertificateExpiring: six days are left"
    interval: 1m
    input_series:
      - series: onceward_tls_certificate_validity_seconds{job="onceward",instance="a",onceward_file="tls_certificate"}
        values: 518400-60x30
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardCertificateExpiring
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
              onceward_file: tls_certificate
            exp_annotations:
              summary: The tls_certificate of a expires in less than 7 days
              description: "Console: Health. Command: `onceward info`. Replace the file; no restart is needed. With cert-manager, check the Certificate's status. If you issue short-lived certificates, silence this alert and rely on OncewardCertificateExpired."
  - name: "OncewardCertificateExpiring: the certificate is renewed"
    interval: 1m
    input_series:
      - series: onceward_tls_certificate_validity_seconds{job="onceward",instance="a",onceward_file="tls_certificate"}
        values: 518400-60x10 7776000-60x20
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardCertificateExpiring
        exp_alerts: []
  - name: "OncewardCertificateExpired: the certificate has expired"
    interval: 1m
    input_series:
      - series: onceward_tls_certificate_validity_seconds{job="onceward",instance="a",onceward_file="tls_certificate"}
        values: 600-60x30
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardCertificateExpired
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: a
              onceward_file: tls_certificate
            exp_annotations:
              summary: The tls_certificate of a has expired or expires within 15 minutes
              description: "Console: Health. Command: `onceward info`. New connections fail after the expiry. Replace the file; no restart is needed."
  - name: "OncewardCertificateExpired: a one-hour certificate is renewed halfway"
    interval: 1m
    input_series:
      - series: onceward_tls_certificate_validity_seconds{job="onceward",instance="a",onceward_file="tls_certificate"}
        values: 3600-60x30 3600-60x30
    alert_rule_test:
      - eval_time: 30m
        alertname: OncewardCertificateExpired
        exp_alerts: []
  - name: "OncewardReloadFailed: the access file stays invalid"
    interval: 1m
    input_series:
      - series: onceward_access_reload_failed{job="onceward",instance="a",onceward_file="access"}
        values: 0x5 1x15
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardReloadFailed
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
              onceward_file: access
            exp_annotations:
              summary: a cannot reload its access file
              description: "Console: Health. Command: `onceward info`. The last valid version stays in use, so removed callers still have access, and a restart would fail. `onceward info` shows what is wrong with the file."
  - name: "OncewardReloadFailed: the file is fixed within two minutes"
    interval: 1m
    input_series:
      - series: onceward_access_reload_failed{job="onceward",instance="a",onceward_file="access"}
        values: 0x5 1 1 0x15
    alert_rule_test:
      - eval_time: 7m
        alertname: OncewardReloadFailed
        exp_alerts: []
  - name: "OncewardTooFewReplicas: NOT_DURABLE lasts"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="NOT_DURABLE"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardTooFewReplicas
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: Calls fail because Redis cannot confirm writes on enough replicas
              description: "Console: Health. Command: `onceward info`. `onceward info` names the master. Restart its replica, or add one. Runbook: docs/redis.md#too-few-replicas"
  - name: "OncewardTooFewReplicas: NOT_DURABLE has ended"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="NOT_DURABLE"}
        values: 1x10 stale
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="CLOCK_SKEW"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardTooFewReplicas
        exp_alerts: []
  - name: "OncewardNoSpareReplica: NO_SPARE_REPLICA lasts"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="NO_SPARE_REPLICA"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardNoSpareReplica
        exp_alerts:
          - exp_labels:
              severity: warning
            exp_annotations:
              summary: One more failed Redis server would stop calls
              description: "Console: Health. Command: `onceward info`. A master has only the replicas that `durability` requires. Add one. Runbook: docs/redis.md#too-few-replicas"
  - name: "OncewardNoSpareReplica: NO_SPARE_REPLICA has ended"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="NO_SPARE_REPLICA"}
        values: 1x10 stale
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="CLOCK_SKEW"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardNoSpareReplica
        exp_alerts: []
  - name: "OncewardSentinelUnavailable: SENTINEL_UNAVAILABLE lasts"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="SENTINEL_UNAVAILABLE"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardSentinelUnavailable
        exp_alerts:
          - exp_labels:
              severity: warning
            exp_annotations:
              summary: A sentinel is unreachable or rejects the sidecar
              description: "Console: Health. Command: `onceward info`. A failover needs a majority of the sentinels. `onceward info` gives the reason. Runbook: docs/redis.md#a-sentinel-is-unavailable"
  - name: "OncewardSentinelUnavailable: SENTINEL_UNAVAILABLE has ended"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="SENTINEL_UNAVAILABLE"}
        values: 1x10 stale
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="CLOCK_SKEW"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardSentinelUnavailable
        exp_alerts: []
  - name: "OncewardUnsafeFailover: UNSAFE_FAILOVER lasts"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="UNSAFE_FAILOVER"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardUnsafeFailover
        exp_alerts:
          - exp_labels:
              severity: warning
            exp_annotations:
              summary: A Redis failover would lose writes or stop every lane
              description: "Console: Health. Command: `onceward info`. `onceward info` names the setting to change. Runbook: docs/redis.md#a-failover-would-be-unsafe"
  - name: "OncewardUnsafeFailover: UNSAFE_FAILOVER has ended"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="UNSAFE_FAILOVER"}
        values: 1x10 stale
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="CLOCK_SKEW"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardUnsafeFailover
        exp_alerts: []
  - name: "OncewardUnsafeFailover: FULL_COVERAGE lasts"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="FULL_COVERAGE"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardUnsafeFailover
        exp_alerts:
          - exp_labels:
              severity: warning
            exp_annotations:
              summary: A Redis failover would lose writes or stop every lane
              description: "Console: Health. Command: `onceward info`. `onceward info` names the setting to change. Runbook: docs/redis.md#a-failover-would-be-unsafe"
  - name: "OncewardUnsafeFailover: FULL_COVERAGE has ended"
    interval: 1m
    input_series:
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="FULL_COVERAGE"}
        values: 1x10 stale
      - series: onceward_warnings{job="onceward",instance="a",onceward_warning="CLOCK_SKEW"}
        values: 1x60
    alert_rule_test:
      - eval_time: 45m
        alertname: OncewardUnsafeFailover
        exp_alerts: []
  - name: "OncewardRetryAnomaly: a caller tests stolen cards"
    interval: 1m
    input_series:
      - series: onceward_retry_anomalies{job="onceward",instance="a",onceward_namespace="pay",onceward_feature="failures"}
        values: 0x5 1x10
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardRetryAnomaly
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
              instance: a
            exp_annotations:
              summary: a sees abnormal callers in pay
              description: "Console: Retries. Command: `onceward stats --retries`. Nothing was blocked. Look at that sidecar, which names each caller and what is abnormal. Many callers together suggest an outage."
  - name: "OncewardRetryAnomaly: the caller has stopped"
    interval: 1m
    input_series:
      - series: onceward_retry_anomalies{job="onceward",instance="a",onceward_namespace="pay",onceward_feature="failures"}
        values: 1x10 0x10
    alert_rule_test:
      - eval_time: 15m
        alertname: OncewardRetryAnomaly
        exp_alerts: []
  - name: "OncewardDuplicatesNearExpiry: a sender redelivers after six days"
    interval: 1m
    input_series:
      - series: onceward_late_duplicates_total{job="onceward",instance="a",onceward_namespace="pay",onceward_retention="tombstone"}
        values: 0x5 1x10
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardDuplicatesNearExpiry
        exp_alerts:
          - exp_labels:
              severity: warning
              onceward_namespace: pay
            exp_annotations:
              summary: Duplicates in pay arrive shortly before their records expire
              description: "Console: Retries. Command: `onceward stats --retries`. A slightly later duplicate would run the effect again. Raise the namespace's `tombstone_retention`."
  - name: "OncewardDuplicatesNearExpiry: duplicates arrive after two days, when only the result is gone"
    interval: 1m
    input_series:
      - series: onceward_late_duplicates_total{job="onceward",instance="a",onceward_namespace="pay",onceward_retention="result"}
        values: 0+1x15
      - series: onceward_late_duplicates_total{job="onceward",instance="a",onceward_namespace="pay",onceward_retention="tombstone"}
        values: "0x15"
    alert_rule_test:
      - eval_time: 10m
        alertname: OncewardDuplicatesNearExpiry
        exp_alerts: []
