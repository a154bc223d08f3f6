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
              summary: More than 1 % of the attempts of pay end without anybody saying how
              description: Workers crash, are killed, or outlast their leases. Look for restarts and for leases that are too short; `onceward list --state unknown` names the records, `onceward resolve` settles one.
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
              summary: More than 1 % of the attempts of pay end without anybody saying how
              description: Workers crash, are killed, or outlast their leases. Look for restarts and for leases that are too short; `onceward list --state unknown` names the records, `onceward resolve` settles one.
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
              description: Nobody has come back for them in a quarter of an hour. Look at the target, then `onceward resolve`.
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
              description: "`onceward list` shows the oldest first. A retryable one waits for a caller who does not come."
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
              description: Each of these effects may have run twice, unless a row in its own transaction guards it. Lengthen the lease or renew it; choose HOLD where twice is worse than late. Their traces link to the run that began the record.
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
              summary: Callers of pay ask 20 times for each effect that starts
              description: Someone retries without back-off. `onceward stats` names the effects and the records asked for most.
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
              summary: One id of pay came 400 times within ten minutes
              description: A caller is in a loop, or uses one key for many effects. `onceward stats` shows the key.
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
              summary: Events of pay keep arriving ahead of their turn
              description: "A predecessor is missing or failed: `onceward sequence get` says which is next, `skip` passes over it."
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
              summary: More than a tenth of the webhooks that come to /hooks/pay are refused
              description: Mostly the sender's secret was changed, or a clock goes wrong; else strangers knock. The log says of each what mends it, and webhooks.md how to change a secret. Senders give up after hours or days.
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
              description: Its records answer UNAVAILABLE. `/readyz` and `onceward info` say why.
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
              description: Leases go on while a majority votes. `onceward info` says why it does not.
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
              description: Effects of the window that `onceward info` names may run again. The alert ends when no result of then would be kept any more (`retention`).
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
              summary: Redis of shard a drops keys for want of memory
              description: "Set maxmemory-policy to noeviction and give it memory: each dropped record is an effect that may run twice."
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
              summary: Completions of pay found no record, and were taken as the truth
              description: "The store lost records while their attempts ran: look for a flush, a failover or an eviction."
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
              description: "`fail_open` is set. Mend the store, or set it to false if twice is worse than not at all."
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
              summary: 2 findings stand about the store of a
              description: "`onceward info` lists them with what to do."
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
              summary: One in a hundred begin takes the store more than half a second
              description: "Compare with the time of the RPCs: if both rise the store or the network to it is slow."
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
              summary: What has expired on a lies on disk ten minutes longer than it need
              description: More expires than is swept in half of the time; nobody is answered wrongly. Shorten no retention below need.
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
              summary: More than 1 % of the calls end in an error that is not the caller's
              description: errors.md says what each `error_type` of onceward_errors_total means. Callers who see it run nothing.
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
              summary: Nearly all places to wait on a are taken
              description: Over the limit a call is answered IN_PROGRESS or BUSY at once. Raise ONCEWARD_WAITERS or wait less.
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
              summary: a works on nearly as many calls as it takes
              description: Over the limit calls are refused as OVERLOADED. More sidecars, batches, or a faster store.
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
              summary: More than 1 % of the requests in front of the service at a are refused with 503
              description: "None of them was carried out. `unavailable`: the store does not answer, see `/readyz`, or http.body_memory is too small; `service_unreachable`: nothing listens at ONCEWARD_HTTP_UPSTREAM."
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
              summary: Callers at a get 409, since nobody knows whether their first request was carried out
              description: "The service answered 5xx or was killed. `onceward list --state unknown` names the keys: look into the service's data, then `onceward resolve`."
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
              summary: Answers at a were sent before they could be recorded
              description: Their keys are held, and a retry gets 409. Look why the store did not answer.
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
              summary: Callers at a repeat requests that are still being worked on
              description: The service takes longer than they wait. Raise their time-out, or `wait` of the route.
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
              description: Traffic may be bypassing the guard. On Kubernetes, set the Service's `targetPort` to the name of the guarded port, not its number. Elsewhere, point clients at ONCEWARD_HTTP_LISTEN.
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
