# Unit tests for `promtool test rules`. Only lyon must raise alerts. One node in paris is as bad, but its region as a whole
# is healthy, and brest has too few participants to judge.
rule_files: [../alerts.yaml]
tests:
  - interval: 1m
    input_series:
      # lyon-1 is upgraded, so two of its target_info series overlap.
      - {series: 'target_info{job="maille", instance="lyon-1", region="lyon", service_version="v1"}', values: 1+0x22}
      - {series: 'target_info{job="maille", instance="lyon-1", region="lyon", service_version="v2"}', values: _x22 1+0x40}
      - {series: 'target_info{job="maille", instance="paris-1", region="paris"}', values: 1+0x60}
      - {series: 'target_info{job="maille", instance="paris-2", region="paris"}', values: 1+0x60}
      - {series: 'target_info{job="maille", instance="brest-1", region="brest"}', values: 1+0x60}

      # The trouble lasts for 30 minutes.
      - {series: 'maille_session_seconds_total{job="maille", instance="lyon-1", quality="poor"}', values: 0+240x30}
      - {series: 'maille_session_seconds_total{job="maille", instance="lyon-1", quality="good"}', values: 0+960x30}
      - {series: 'maille_session_seconds_total{job="maille", instance="paris-1", quality="poor"}', values: 0+240x30}
      - {series: 'maille_session_seconds_total{job="maille", instance="paris-1", quality="good"}', values: 0+960x30}
      - {series: 'maille_session_seconds_total{job="maille", instance="paris-2", quality="poor"}', values: 0+0x30}
      - {series: 'maille_session_seconds_total{job="maille", instance="paris-2", quality="good"}', values: 0+6000x30}
      - {series: 'maille_session_seconds_total{job="maille", instance="brest-1", quality="poor"}', values: 0+60x30}
      - {series: 'maille_session_seconds_total{job="maille", instance="brest-1", quality="good"}', values: 0+60x30}

      - {series: 'maille_session_joins_total{job="maille", instance="lyon-1", outcome="failed"}', values: 0+2x30}
      - {series: 'maille_session_joins_total{job="maille", instance="lyon-1", outcome="connected"}', values: 0+8x30}
      - {series: 'maille_session_joins_total{job="maille", instance="paris-1", outcome="failed"}', values: 0+2x30}
      - {series: 'maille_session_joins_total{job="maille", instance="paris-1", outcome="connected"}', values: 0+8x30}
      - {series: 'maille_session_joins_total{job="maille", instance="paris-2", outcome="failed"}', values: 0+0x30}
      - {series: 'maille_session_joins_total{job="maille", instance="paris-2", outcome="connected"}', values: 0+50x30}
      - {series: 'maille_session_joins_total{job="maille", instance="brest-1", outcome="failed"}', values: 0+0.3x30}
      - {series: 'maille_session_joins_total{job="maille", instance="brest-1", outcome="connected"}', values: 0+0x30}

      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="lyon-1", le="0.1"}', values: 0+20x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="lyon-1", le="0.3"}', values: 0+120x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="lyon-1", le="+Inf"}', values: 0+120x30}
      - {series: 'maille_client_rtt_seconds_count{job="maille", instance="lyon-1"}', values: 0+120x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="paris-1", le="0.1"}', values: 0+20x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="paris-1", le="0.3"}', values: 0+120x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="paris-1", le="+Inf"}', values: 0+120x30}
      - {series: 'maille_client_rtt_seconds_count{job="maille", instance="paris-1"}', values: 0+120x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="paris-2", le="0.1"}', values: 0+600x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="paris-2", le="0.3"}', values: 0+600x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="paris-2", le="+Inf"}', values: 0+600x30}
      - {series: 'maille_client_rtt_seconds_count{job="maille", instance="paris-2"}', values: 0+600x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="brest-1", le="0.1"}', values: 0+0x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="brest-1", le="0.3"}', values: 0+24x30}
      - {series: 'maille_client_rtt_seconds_bucket{job="maille", instance="brest-1", le="+Inf"}', values: 0+24x30}
      - {series: 'maille_client_rtt_seconds_count{job="maille", instance="brest-1"}', values: 0+24x30}

    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, region) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="MaillePoorCalls", region="lyon"}', value: 1}
          - {labels: '{alertname="MailleMediaJoinFailures", region="lyon"}', value: 1}
          - {labels: '{alertname="MailleClientRTTHigh", region="lyon"}', value: 1}
      - {expr: ALERTS, eval_time: 45m, exp_samples: []}

  # lyon-1 drops audit log lines during the sixth minute. paris-1 dropped its lines long ago.
  - interval: 1m
    input_series:
      - {series: 'maille_audit_dropped_total{job="maille", instance="lyon-1"}', values: 0+0x5 16+0x30}
      - {series: 'maille_audit_dropped_total{job="maille", instance="paris-1"}', values: 3+0x36}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="MailleAuditIncomplete", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{instance="lyon-1"}', value: 1}]
      - {expr: 'ALERTS{alertname="MailleAuditIncomplete"}', eval_time: 20m, exp_samples: []}

  # The links to lyon-1 and brest-1 are equally lossy, but the second sends too little to judge.
  - interval: 1m
    input_series:
      - {series: 'maille_link_loss_ratio{job="maille", instance="paris-1", peer="lyon-1"}', values: 0.1+0x20}
      - {series: 'maille_link_loss_ratio{job="maille", instance="paris-1", peer="brest-1"}', values: 0.1+0x20}
      - {series: 'maille_link_datagrams_total{job="maille", instance="paris-1", peer="lyon-1", outcome="arrived"}', values: 0+6000x20}
      - {series: 'maille_link_datagrams_total{job="maille", instance="paris-1", peer="brest-1", outcome="arrived"}', values: 0+60x20}
    promql_expr_test:
      - expr: count by (peer) (ALERTS{alertname="MailleLinkLossy", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{peer="lyon-1"}', value: 1}]
