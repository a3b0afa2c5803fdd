# Unit tests for `promtool test rules`. Each node stops at 10m30s. Its target then fails (up is 0), is removed from the
# targets three scrapes later (stale), or its machine, with the agent that pushes its metrics, is off (the samples end).
rule_files: [../alerts.yaml]
tests:
  - name: a planned scale-in pages nobody
    interval: 1m
    input_series:
      # Drained and stopped, and still a target.
      - {series: 'up{job="maille", instance="drained"}', values: 1+0x10 0+0x80}
      - {series: 'target_info{job="maille", instance="drained", node="drained"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="drained"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="drained"}', values: 0+0x10 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="drained", cause="drained"}', values: _x11 630+0x80}
      # Drained, and its machine was deleted.
      - {series: 'up{job="maille", instance="drained-off"}', values: 1+0x10}
      - {series: 'target_info{job="maille", instance="drained-off", node="drained-off"}', values: 1+0x10}
      - {series: 'maille_raft_quorum{job="maille", instance="drained-off"}', values: 1+0x10}
      - {series: 'process_start_time_seconds{job="maille", instance="drained-off"}', values: 0+0x10}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="drained-off", cause="drained"}', values: _x11 630+0x80}
      # A pod that the autoscaler has ended. Its node has another name.
      - {series: 'up{job="maille", instance="pod"}', values: 1+0x10 0 0 0 stale}
      - {series: 'target_info{job="maille", instance="pod", node="pod-abcdef"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="pod"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="pod"}', values: 0+0x10 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="pod-abcdef", cause="elastic"}', values: _x11 630+0x80}
      # A machine that the autoscaler has ended.
      - {series: 'up{job="maille", instance="machine"}', values: 1+0x10}
      - {series: 'target_info{job="maille", instance="machine", node="machine"}', values: 1+0x10}
      - {series: 'maille_raft_quorum{job="maille", instance="machine"}', values: 1+0x10}
      - {series: 'process_start_time_seconds{job="maille", instance="machine"}', values: 0+0x10}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="machine", cause="elastic"}', values: _x11 630+0x80}
      # Stopped with SIGTERM, and removed from the targets.
      - {series: 'up{job="maille", instance="stopped"}', values: 1+0x10 0 0 0 stale}
      - {series: 'target_info{job="maille", instance="stopped", node="stopped"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="stopped"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="stopped"}', values: 0+0x10 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="stopped", cause="stopped"}', values: _x11 630+0x80}
      # Killed, and removed at once.
      - {series: 'up{job="maille", instance="removed"}', values: 1+0x10 0+0x80}
      - {series: 'target_info{job="maille", instance="removed", node="removed"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="removed"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="removed"}', values: 0+0x10 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="removed", cause="removed"}', values: _x11 630+0x80}
      # The last scrape of a node can show the effects of its shutdown.
      - {series: 'maille_link_up{job="maille", instance="machine", peer="pod"}', values: 1+0x9 0}
      - {series: 'maille_shed_level{job="maille", instance="machine"}', values: 0+0x8 7 7}
      - {series: 'maille_overload_refused_total{job="maille", instance="machine", work="join"}', values: 0+0x9 9}
      - {series: 'maille_signal_joins_total{job="maille", instance="machine", outcome="unavailable"}', values: 0+0x9 40}
      - {series: 'maille_turn_failures_total{job="maille", instance="machine"}', values: 0+0x5 1+1x4}
      # A remaining node is scraped just before it learns that its peer has left.
      - {series: 'maille_link_up{job="maille", instance="voter", peer="pod"}', values: 1+0x9 0 _ stale}
      # The SIP line moves to another node.
      - {series: 'maille_phone_registered{job="maille", instance="pod", trunk="line"}', values: 1+0x9 0 stale}
      - {series: 'maille_phone_registered{job="maille", instance="voter", trunk="line"}', values: 0+0x11 1+0x80}
    promql_expr_test:
      - {expr: 'count by (alertname, instance) (count_over_time(ALERTS{severity="page", alertstate="firing"}[2h]))', eval_time: 80m, exp_samples: []}
      - {expr: 'count by (instance) (ALERTS{alertname="MailleTargetDown", alertstate="firing"})', eval_time: 60m, exp_samples: []}
      - expr: count by (instance) (ALERTS{alertname="MailleTargetDown", alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - {labels: '{instance="drained"}', value: 1}
          - {labels: '{instance="removed"}', value: 1}

  - name: an unplanned stop pages
    interval: 1m
    input_series:
      # A crash or a kill during a drain leaves no record of a stop.
      - {series: 'up{job="maille", instance="crash"}', values: 1+0x10 0+0x80}
      - {series: 'target_info{job="maille", instance="crash", node="crash"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="crash"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="crash"}', values: 0+0x10 stale}
      - {series: 'up{job="maille", instance="crash-pod"}', values: 1+0x10 0 0 0 stale}
      - {series: 'target_info{job="maille", instance="crash-pod", node="crash-pod"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="crash-pod"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="crash-pod"}', values: 0+0x10 stale}
      - {series: 'up{job="maille", instance="crash-off"}', values: 1+0x10}
      - {series: 'target_info{job="maille", instance="crash-off", node="crash-off"}', values: 1+0x10}
      - {series: 'maille_raft_quorum{job="maille", instance="crash-off"}', values: 1+0x10}
      - {series: 'process_start_time_seconds{job="maille", instance="crash-off"}', values: 0+0x10}
      # A restart that never returns.
      - {series: 'up{job="maille", instance="restart"}', values: 1+0x10 0+0x80}
      - {series: 'target_info{job="maille", instance="restart", node="restart"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="restart"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="restart"}', values: 0+0x10 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="restart", cause="stopped"}', values: _x11 630+0x80}
      - {series: 'up{job="maille", instance="restart-pod"}', values: 1+0x10 0+0x80}
      - {series: 'target_info{job="maille", instance="restart-pod", node="restart-pod"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="restart-pod"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="restart-pod"}', values: 0+0x10 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="restart-pod", cause="elastic"}', values: _x11 630+0x80}
      - {series: 'up{job="maille", instance="reboot"}', values: 1+0x10}
      - {series: 'target_info{job="maille", instance="reboot", node="reboot"}', values: 1+0x10}
      - {series: 'maille_raft_quorum{job="maille", instance="reboot"}', values: 1+0x10}
      - {series: 'process_start_time_seconds{job="maille", instance="reboot"}', values: 0+0x10}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="reboot", cause="stopped"}', values: _x11 630+0x80}
      # A crash, until an operator removes the node after 30 minutes.
      - {series: 'up{job="maille", instance="given-up"}', values: 1+0x10 0+0x80}
      - {series: 'target_info{job="maille", instance="given-up", node="given-up"}', values: 1+0x10 stale}
      - {series: 'maille_raft_quorum{job="maille", instance="given-up"}', values: 1+0x10 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="given-up"}', values: 0+0x10 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="given-up", cause="removed"}', values: _x30 1790+0x80}
      # A pod was scaled in at 2m, and a new node with the same pod name has started at 5m and then crashed.
      - {series: 'up{job="maille", instance="reused"}', values: 1 1 stale _ _ 1+0x5 0+0x80}
      - {series: 'target_info{job="maille", instance="reused", node="reused-old"}', values: 1 1 stale}
      - {series: 'target_info{job="maille", instance="reused", node="reused-new"}', values: _x5 1+0x5 stale}
      - {series: 'process_start_time_seconds{job="maille", instance="reused"}', values: 0 0 stale _ _ 290+0x5 stale}
      - {series: 'maille_node_stopped_timestamp_seconds{job="maille", instance="voter", node="reused-old", cause="drained"}', values: _x2 100+0x80}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="MailleNodeDown", alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{instance="crash"}', value: 1}
          - {labels: '{instance="crash-pod"}', value: 1}
          - {labels: '{instance="given-up"}', value: 1}
          - {labels: '{instance="reused"}', value: 1}
      - expr: count by (instance) (ALERTS{alertname="MailleNodeDown", alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{instance="crash"}', value: 1}
          - {labels: '{instance="crash-pod"}', value: 1}
          - {labels: '{instance="crash-off"}', value: 1}
          - {labels: '{instance="restart"}', value: 1}
          - {labels: '{instance="restart-pod"}', value: 1}
          - {labels: '{instance="reboot"}', value: 1}
          - {labels: '{instance="given-up"}', value: 1}
          - {labels: '{instance="reused"}', value: 1}
      - expr: count by (instance) (ALERTS{alertname="MailleNodeDown", alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - {labels: '{instance="crash"}', value: 1}
          - {labels: '{instance="restart"}', value: 1}
          - {labels: '{instance="restart-pod"}', value: 1}
          - {labels: '{instance="reused"}', value: 1}

  - name: the same last samples page for a node that has not stopped
    interval: 1m
    input_series:
      - {series: 'maille_link_up{job="maille", instance="lyon", peer="pod"}', values: 1+0x9 0}
      - {series: 'maille_shed_level{job="maille", instance="lyon"}', values: 0+0x8 7 7}
      - {series: 'maille_overload_refused_total{job="maille", instance="lyon", work="join"}', values: 0+0x9 9}
      - {series: 'maille_signal_joins_total{job="maille", instance="lyon", outcome="unavailable"}', values: 0+0x9 40}
      - {series: 'maille_turn_failures_total{job="maille", instance="lyon"}', values: 0+0x5 1+1x9}
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{severity="page", alertstate="firing"}[2h]))
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MailleLinkDown", instance="lyon"}', value: 1}
          - {labels: '{alertname="MaillePausingVideo", instance="lyon"}', value: 1}
          - {labels: '{alertname="MailleRefusingMeetings", instance="lyon"}', value: 1}
          - {labels: '{alertname="MailleJoinFailures", instance="lyon"}', value: 1}
          - {labels: '{alertname="MailleTURNFailing", instance="lyon"}', value: 1}
