# Unit tests for `promtool test rules`. Each feature has a test in which it fails, and one with what must stay quiet.
rule_files: [../alerts.yaml]
tests:
  - name: recordings fail
    interval: 1m
    input_series:
      - {series: 'maille_record_ended_total{job="maille", instance="lyon", result="failed"}', values: 0+0x10 1+0x30}
      - {series: 'maille_record_ended_total{job="maille", instance="paris", result="incomplete"}', values: 0+0x10 1+0x30}
      - {series: 'maille_record_start_failures_total{job="maille", instance="lyon"}', values: 0+0x10 1+0x30}
      - {series: 'maille_record_delayed{job="maille", instance="lyon"}', values: 1+0x20 0+0x20}
    promql_expr_test:
      - expr: count by (alertname, result) (ALERTS{alertstate="firing", severity="ticket"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="MailleRecordingFailed", result="failed"}', value: 1}
          - {labels: '{alertname="MailleRecordingFailed", result="incomplete"}', value: 1}
          - {labels: '{alertname="MailleRecordingsRefused"}', value: 1}
          - {labels: '{alertname="MailleRecordingsDelayed"}', value: 1}
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: []}

  - name: silent rooms, unsupported media, old failures and a short storage outage
    interval: 1m
    input_series:
      - {series: 'maille_record_ended_total{job="maille", instance="lyon", result="complete"}', values: 0+5x30}
      - {series: 'maille_record_ended_total{job="maille", instance="lyon", result="empty"}', values: 0+5x30}
      - {series: 'maille_record_ended_total{job="maille", instance="lyon", result="unsupported"}', values: 0+5x30}
      - {series: 'maille_record_ended_total{job="maille", instance="lyon", result="failed"}', values: 2+0x30}
      - {series: 'maille_record_start_failures_total{job="maille", instance="lyon"}', values: 2+0x30}
      - {series: 'maille_record_delayed{job="maille", instance="lyon"}', values: 0 1+0x5 0+0x30}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 30m, exp_samples: []}

  - name: phone calls fail
    interval: 1m
    input_series:
      - {series: 'maille_phone_registered{job="maille", instance="lyon", trunk="line"}', values: 1+0x5 0+0x30}
      - {series: 'maille_phone_registered{job="maille", instance="paris", trunk="line"}', values: 0+0x30}
      - {series: 'maille_phone_failures_total{job="maille", instance="lyon", cause="capacity"}', values: 0+1x30}
      - {series: 'maille_phone_failures_total{job="maille", instance="paris", cause="join"}', values: 0+1x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="busy"}', values: 0+1x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="paris", outcome="left"}', values: 0+1x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="paris", outcome="joined"}', values: 0+4x30}
      - {series: 'maille_phone_failures_total{job="maille", instance="lyon", cause="trunk"}', values: 0+1x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="hook_failed"}', values: 0+2x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MailleTrunkUnregistered"}', value: 1}
          - {labels: '{alertname="MaillePhoneCallsFailing"}', value: 1}
          - {labels: '{alertname="MaillePhoneTrunkErrors"}', value: 1}
          - {labels: '{alertname="MaillePINHookFailing"}', value: 1}

  - name: wrong PINs, busy lines, one refused number, a few failures among many calls, and a handover of the line
    interval: 1m
    input_series:
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="unknown_code"}', values: 0+50x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="hook_rejected"}', values: 0+50x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="unanswered"}', values: 0+50x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="busy"}', values: 0+50x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="joined"}', values: 0+50x30}
      - {series: 'maille_phone_failures_total{job="maille", instance="lyon", cause="join"}', values: 0+1x30}
      - {series: 'maille_phone_failures_total{job="maille", instance="lyon", cause="no_audio"}', values: 0+0x10 1+0x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="hook_failed"}', values: 0+0x10 5+0x30}
      - {series: 'maille_phone_registered{job="maille", instance="lyon", trunk="line"}', values: 1+0x5 0+0x30}
      - {series: 'maille_phone_registered{job="maille", instance="paris", trunk="line"}', values: 0+0x7 1+0x30}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 30m, exp_samples: []}

  - name: one burst of refused calls
    interval: 1m
    input_series:
      - {series: 'maille_phone_failures_total{job="maille", instance="lyon", cause="capacity"}', values: 0+0x10 20+0x30}
      - {series: 'maille_phone_outcomes_total{job="maille", instance="lyon", outcome="busy"}', values: 0+0x10 20+0x30}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 30m, exp_samples: []}

  - name: subtitles fail
    interval: 1m
    input_series:
      - {series: 'maille_transcribe_impaired_rooms{job="maille", instance="lyon", state="down"}', values: 0 2+0x30}
      - {series: 'maille_transcribe_utterances_total{job="maille", instance="paris", result="late"}', values: 0+10x30}
      - {series: 'maille_transcribe_utterances_total{job="maille", instance="paris", result="transcribed"}', values: 0+40x30}
      - {series: 'maille_transcribe_events_total{job="maille", instance="lyon", event="minutes_failed"}', values: 0+0x10 1+0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MailleSubtitlesDown"}', value: 1}
          - {labels: '{alertname="MailleSubtitlesLate"}', value: 1}
          - {labels: '{alertname="MailleMinutesFailed"}', value: 1}

  - name: a restart of the speech server, crosstalk, and a few late subtitles
    interval: 1m
    input_series:
      - {series: 'maille_transcribe_impaired_rooms{job="maille", instance="lyon", state="down"}', values: 0 2 2 0+0x30}
      - {series: 'maille_transcribe_utterances_total{job="maille", instance="lyon", result="late"}', values: 0+3x30}
      - {series: 'maille_transcribe_utterances_total{job="maille", instance="lyon", result="transcribed"}', values: 0+100x30}
      - {series: 'maille_transcribe_utterances_total{job="maille", instance="lyon", result="crosstalk"}', values: 0+100x30}
      - {series: 'maille_transcribe_events_total{job="maille", instance="lyon", event="minutes_ready"}', values: 0+1x30}
      - {series: 'maille_transcribe_events_total{job="maille", instance="lyon", event="minutes_failed"}', values: 0+0x30}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 30m, exp_samples: []}

  - name: the webhook backend is down
    interval: 1m
    input_series:
      - {series: 'maille_webhooks_oldest_waiting_seconds{job="maille", instance="lyon"}', values: 0+60x30}
      - {series: 'maille_webhooks_dropped_total{job="maille", instance="lyon", reason="refused"}', values: 0+0x10 4+0x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="MailleWebhooksDelayed"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="MailleWebhooksDelayed"}', value: 1}
          - {labels: '{alertname="MailleWebhooksDropped"}', value: 1}

  - name: the webhook backend restarts
    interval: 1m
    input_series:
      - {series: 'maille_webhooks_oldest_waiting_seconds{job="maille", instance="lyon"}', values: 0+60x3 0+0x30}
      - {series: 'maille_webhooks_retried_total{job="maille", instance="lyon"}', values: 0+100x3 300+0x30}
      - {series: 'maille_webhooks_dropped_total{job="maille", instance="lyon", reason="refused"}', values: 0+0x30}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 30m, exp_samples: []}

  - name: TURN is full
    interval: 1m
    input_series:
      - {series: 'maille_turn_failures_total{job="maille", instance="lyon"}', values: 0+2x30}
      - {series: 'maille_turn_allocations{job="maille", instance="lyon", transport="tls"}', values: 2000+0x30}
      - {series: 'maille_turn_allocations{job="maille", instance="lyon", transport="udp"}', values: 2000+0x30}
      - {series: 'maille_turn_allocations_limit{job="maille", instance="lyon"}', values: 4096+0x30}
      - {series: 'maille_turn_certificate_expiry_timestamp_seconds{job="maille", instance="lyon"}', values: 86400+0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="MailleTURNFailing"}', value: 1}
          - {labels: '{alertname="MailleTURNNearlyFull"}', value: 1}
          - {labels: '{alertname="MailleTURNCertificateExpiring"}', value: 1}

  - name: a client exceeds its TURN quota and sends garbage, and the node is full for a moment
    interval: 1m
    input_series:
      - {series: 'maille_turn_refused_total{job="maille", instance="lyon", reason="capacity"}', values: 0+1000x30}
      - {series: 'maille_turn_refused_total{job="maille", instance="lyon", reason="credential"}', values: 0+1000x30}
      - {series: 'maille_turn_refused_total{job="maille", instance="lyon", reason="malformed"}', values: 0+1000x30}
      - {series: 'maille_turn_failures_total{job="maille", instance="lyon"}', values: 0+0x10 30+0x30}
      - {series: 'maille_turn_allocations{job="maille", instance="lyon", transport="tls"}', values: 2000+0x10 4096 2000+0x30}
      - {series: 'maille_turn_allocations_limit{job="maille", instance="lyon"}', values: 4096+0x30}
      - {series: 'maille_turn_certificate_expiry_timestamp_seconds{job="maille", instance="lyon"}', values: 2592000+0x30}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 30m, exp_samples: []}
