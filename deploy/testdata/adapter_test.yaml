# For `promtool test rules`. chart-test.sh makes the rule "served" from the query that the chart gives prometheus-adapter.
rule_files: [adapter.yaml]
tests:
  - interval: 1m
    input_series:
      # paris-1 has two series, and the other namespace has a pod of the same name.
      - {series: 'maille_utilisation_ratio{namespace="video", pod="paris-0"}', values: 0.25+0x5}
      - {series: 'maille_utilisation_ratio{namespace="video", pod="paris-1", replica="a"}', values: 0.75+0x5}
      - {series: 'maille_utilisation_ratio{namespace="video", pod="paris-1", replica="b"}', values: 0.75+0x5}
      - {series: 'maille_utilisation_ratio{namespace="staging", pod="paris-0"}', values: 1+0x5}
    promql_expr_test:
      - expr: served
        eval_time: 5m
        exp_samples:
          - {labels: 'served{pod="paris-0"}', value: 0.25}
          - {labels: 'served{pod="paris-1"}', value: 0.75}
