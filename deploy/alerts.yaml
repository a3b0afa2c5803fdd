# Prometheus alerting rules. Each description says what still works and what to check first.
# docs/alerts.md has a runbook entry for each alert.
groups:
  - name: maille
    rules:
      # When and why each instance has stopped on purpose, as the remaining nodes report it. A stop counts only if it is
      # later than the instance's last start, because a new node can reuse the name of a pod. Paging rules about a node
      # exclude these instances, whose last samples and rates outlast them by minutes.
      - record: instance:maille_node_stopped:timestamp_seconds
        expr: >-
          max by (job, instance, cause) (
            max by (job, instance, node) (last_over_time(target_info{job="maille"}[1d]))
            * on (job, node) group_left (cause)
            topk by (job, node) (1, last_over_time(maille_node_stopped_timestamp_seconds[10m]))
          )
          > on (job, instance) group_left () max by (job, instance) (last_over_time(process_start_time_seconds{job="maille"}[1d]))

      - alert: MailleNodeDown
        # The first half covers a target that fails. A node that has only received SIGTERM may be restarting, so it has
        # 10 minutes to return or to leave the targets.
        # The second half covers series that end. Either the target was removed, or its machine, with an agent that pushes
        # the metrics, is off. Only the latter leaves an ageing sample behind, and for a node that no autoscaler manages,
        # it is a reboot that has not finished.
        expr: >-
          (
            up{job="maille"} == 0 and on (job, instance) last_over_time(target_info{job="maille"}[1d])
            unless on (job, instance) (
              instance:maille_node_stopped:timestamp_seconds{cause=~"drained|removed"}
              or time() - instance:maille_node_stopped:timestamp_seconds < 600
            )
          ) or (
            (last_over_time(maille_raft_quorum{job="maille"}[1h]) unless maille_raft_quorum{job="maille"}) * 0
            unless on (job, instance) (
              instance:maille_node_stopped:timestamp_seconds{cause!="stopped"}
              or instance:maille_node_stopped:timestamp_seconds
              unless on (job, instance) max_over_time((time() - timestamp(up{job="maille"}))[1h:30s]) > 240
            )
          )
        for: 2m # a shutdown can take 30 s after its last scrape, and then another node must be scraped
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: >-
            Its clients have reconnected to other nodes. Check the host, then the last log lines of the process.
            If the node will not return, run maille node remove.

      - alert: MailleTargetDown
        expr: up{job="maille"} == 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Prometheus has failed to scrape {{ $labels.instance }} for an hour"
          description: Start the node, or remove it from the scrape targets.

      - alert: MailleLeaderless
        expr: min by (job) (maille_raft_leaderless_seconds) > 10
        for: 20s
        labels: {severity: page}
        annotations:
          summary: The cluster has no Raft leader
          description: >-
            Meetings continue, and new rooms open provisionally (without_quorum: serve).
            Run maille status on two nodes to see which voters are missing.

      - alert: MailleNoQuorumHere
        expr: maille_raft_quorum == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is cut off from the Raft leader"
          description: Existing rooms on this node keep working, and new ones open provisionally. Check port 7884 between the node and the leader.

      - alert: MailleRaftGivenUp
        expr: maille_raft_failed == 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has stopped Raft and only serves media"
          description: A write failed or its Raft log is damaged; the node's log says which. Restart it, and replace the disk if it is faulty.

      - alert: MailleLinkDown
        expr: maille_link_up == 0 unless on (instance) instance:maille_node_stopped:timestamp_seconds
        for: 90s # more than one scrape, which can fall between the end of a stopping node's link and the gossip about it
        labels: {severity: page}
        annotations:
          summary: "No link from {{ $labels.instance }} to {{ $labels.peer }}, which is alive according to gossip"
          description: No detour works either. Check UDP port 7883 between the two nodes, and their certificates.

      - alert: MailleLinkDetour
        expr: maille_link_detours > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A link of {{ $labels.instance }} avoids a failed path"
          description: Meetings continue on a detour. maille status names the two nodes; check the network between them.

      - alert: MailleClockOffset
        expr: abs(maille_clock_offset_seconds) > 2
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the other nodes'"
          description: The node follows the others meanwhile. Check its time synchronisation.

      - alert: MailleLinkLossy
        expr: maille_link_loss_ratio > 0.05 and ignoring (outcome) rate(maille_link_datagrams_total{outcome="arrived"}[5m]) > 20
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of datagrams from {{ $labels.instance }} to {{ $labels.peer }} are lost"
          description: Most lost packets are retransmitted. If the link's queueing delay is also high, the path is congested; otherwise the path itself is lossy.

      - alert: MailleOverloaded
        expr: maille_overload_level > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is short of CPU or memory, or has reached a configured limit"
          description: Meetings continue, and new work goes to other nodes. Add a node to the region.

      - alert: MailleSheddingVideo
        expr: rate(maille_shed_seconds_total[5m]) > 0.2
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is short of {{ $labels.cause }} and reduces video quality {{ $value | humanizePercentage }} of the time"
          description: Thumbnails lose frame rate and resolution first. Audio continues. Add a node to the region.

      - alert: MaillePausingVideo
        expr: quantile_over_time(0.5, maille_shed_level[2m]) >= 5 unless on (instance) instance:maille_node_stopped:timestamp_seconds
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is overloaded and pauses video (shed level {{ $value }})"
          description: Level 5 pauses thumbnails, 6 also lowers the resolution of speakers and screens, and 7 pauses all video. Audio continues.

      - alert: MailleRefusingMeetings
        expr: >-
          sum by (instance) (increase(maille_overload_refused_total{work=~"room|join"}[5m])) > 0
          unless on (instance) instance:maille_node_stopped:timestamp_seconds
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is overloaded and refuses new rooms or participants"
          description: Running meetings continue. Participants whom no other node can accept cannot join. Add a node to the region.

      - alert: MaillePanic
        expr: sum by (instance, unit) (increase(maille_panics_total[10m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has recovered from a panic in a unit of kind {{ $labels.unit }}"
          description: Only that unit failed. Report the bug with the stack from the node's log.

      - alert: MailleQuotaNearlyFull
        expr: max by (job, table) (maille_store_quota_ratio) > 0.8
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "The cluster's quota for {{ $labels.table }} is {{ $value | humanizePercentage }} full"
          description: When it is full, new entries of that kind are refused, and nothing else is affected. Run maille status.

      - alert: MailleJoinFailures
        expr: >-
          sum by (instance) (rate(maille_signal_joins_total{outcome=~"failed|unavailable"}[5m]))
          / sum by (instance) (rate(maille_signal_joins_total[5m])) > 0.05
          and sum by (instance) (increase(maille_signal_joins_total{outcome=~"failed|unavailable"}[5m])) > 3
          unless on (instance) instance:maille_node_stopped:timestamp_seconds
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of joins fail at {{ $labels.instance }}"
          description: The outcome "failed" means an error on the node; see its log. "unavailable" means a timeout, no quorum, a rate limit or quota, or no available node.

      - alert: MailleJoinSlow
        expr: histogram_quantile(0.95, sum by (instance, le) (rate(maille_signal_join_duration_seconds_bucket[5m]))) > 2
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The 95th percentile join time exceeds 2 s at {{ $labels.instance }}"
          description: Check the Raft leader's disk and the round-trip time to the leader.

      # The next three rules get the region from target_info, which can have two series for a node during its upgrade.
      - alert: MailleMediaJoinFailures
        expr: >-
          (sum by (job, region) (increase(maille_session_joins_total{outcome="failed"}[10m])
          * on (job, instance) group_left (region) max by (job, instance, region) (target_info)) > 5)
          / sum by (job, region) (increase(maille_session_joins_total{outcome!="abandoned"}[10m])
          * on (job, instance) group_left (region) max by (job, instance, region) (target_info)) > 0.1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of joins in {{ $labels.region }} never connect their media"
          description: Signalling works. Check the firewall and the advertised addresses of the region's nodes, then the worst networks in the console.

      - alert: MaillePoorCalls
        # The rate is the average number of participants with poor quality. One or two are not a regional problem.
        expr: >-
          (sum by (job, region) (rate(maille_session_seconds_total{quality="poor"}[10m])
          * on (job, instance) group_left (region) max by (job, instance, region) (target_info)) > 2)
          / sum by (job, region) (rate(maille_session_seconds_total[10m])
          * on (job, instance) group_left (region) max by (job, instance, region) (target_info)) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of participant minutes in {{ $labels.region }} are poor"
          description: Meetings continue with audio gaps or degraded video. The session history names the participants and the causes.

      - alert: MailleClientRTTHigh
        # One sample per second is five participants.
        expr: >-
          histogram_quantile(0.5, sum by (job, region, le) (rate(maille_client_rtt_seconds_bucket[10m])
          * on (job, instance) group_left (region) max by (job, instance, region) (target_info))) > 0.15
          and sum by (job, region) (rate(maille_client_rtt_seconds_count[10m])
          * on (job, instance) group_left (region) max by (job, instance, region) (target_info)) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The median client RTT in {{ $labels.region }} is {{ $value | humanizeDuration }}"
          description: Meetings continue with added latency. Check whether a nearer region is down, drained or unreachable.

      - alert: MailleDrops
        expr: >-
          sum by (instance, where, reason) (rate(maille_packets_dropped_total{reason=~"queue_full|shed|late|send|too_large"}[5m])) > 5
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanize }} packets per second at {{ $labels.where }}: {{ $labels.reason }}"
          description: The reasons "shed" and "late" mean that the network path or the client is too slow. "send" means that this host is too slow, and "queue_full" can mean either.

      - alert: MailleWebhooksDelayed
        expr: max by (job) (maille_webhooks_oldest_waiting_seconds) > 300
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "A webhook event has waited for {{ $value | humanizeDuration }}"
          description: The backend is down, or fails on one event. Nodes retry for an hour and then drop the event. Their logs show the backend's response.

      - alert: MailleWebhooksDropped
        expr: sum by (instance, reason) (increase(maille_webhooks_dropped_total[10m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has dropped webhook events: {{ $labels.reason }}"
          description: >-
            The node's log shows the backend's response. If the reason is "refused", check webhook.api_key and webhook.events.
            "expired" and "full" mean that the backend has not accepted events for a long time.

      - alert: MailleHTTPSCertificateExpiring
        expr: maille_https_certificate_expiry_timestamp_seconds - time() < clamp_max(maille_https_certificate_lifetime_seconds / 6, 14 * 86400)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The certificate for {{ $labels.domain }} on {{ $labels.instance }} is missing or expires soon"
          description: Clients cannot connect without a valid certificate. "maille status" shows why it has not been renewed.

      - alert: MailleAuditIncomplete
        expr: increase(maille_audit_dropped_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: The audit log of {{ $labels.instance }} is missing entries
          description: Meetings are not affected. Check whether the disk that holds audit.dir is full. "maille status" shows whether the collector in audit.forward is down.

      - alert: MailleRecordingDiskLow
        expr: maille_record_disk_free_bytes < 2 * 2^30
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has less than 2 GiB free for recordings"
          description: Recordings to this disk stop at 512 MiB. Delete old recordings, or enlarge the disk that holds record.dir.

      # A participant can provoke what the tickets below measure, for example with a wrong stream key or a language that
      # the speech server lacks. The pages measure only what no single participant can.
      - alert: MailleRecordingFailed
        expr: sum by (instance, result) (increase(maille_record_ended_total{result=~"failed|incomplete"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A recording or stream on {{ $labels.instance }} has ended with an error: {{ $labels.result }}"
          description: A failed recording has no file, and an incomplete one lacks a part. The node's log names the room and the error.

      - alert: MailleRecordingsRefused
        expr: sum by (job) (increase(maille_record_start_failures_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: No node could start a recording or stream
          description: Meetings continue without it. Check the video encoders, the disk, the bucket and ffmpeg; the log line "node failed to start recording" says which.

      - alert: MailleRecordingsDelayed
        expr: max by (job) (maille_record_delayed) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} recordings are waiting for their storage or for a node"
          description: Their media is kept, and nodes retry. maille status names each recording and its cause.

      - alert: MailleTrunkUnregistered
        # One node holds the line, and hands it over within seconds when it drains or fails.
        expr: sum by (job, trunk) (maille_phone_registered) == 0
        for: 3m
        labels: {severity: page}
        annotations:
          summary: "No node has registered the SIP trunk {{ $labels.trunk }}"
          description: Callers cannot dial in through it. maille status shows the registrar's response.

      - alert: MaillePhoneCallsFailing
        # A trunk retries a refused call on another node, so the share is that of all nodes. Each call counts once, and
        # refusals that are due to one calling number do not count.
        expr: >-
          (sum by (job) (increase(maille_phone_failures_total{cause=~"capacity|join"}[10m])) > 5)
          / sum by (job) (increase(maille_phone_outcomes_total{outcome=~"joined|left|busy|answered|unanswered"}[10m])) > 0.2
          and sum by (job) (increase(maille_phone_failures_total{cause=~"capacity|join"}[3m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of phone calls are refused for lack of capacity, or cannot join their room"
          description: Calls in progress continue. Check capacity.calls, sip.media_ports, overload and the Raft leader.

      - alert: MaillePhoneTrunkErrors
        expr: sum by (job, cause) (increase(maille_phone_failures_total{cause=~"trunk|no_audio"}[15m])) > 3
        labels: {severity: ticket}
        annotations:
          summary: "Phone calls fail between the nodes and a trunk: {{ $labels.cause }}"
          description: For "trunk", check the outbound trunk's address and credentials. For "no_audio", check the firewall for sip.media_ports.

      - alert: MaillePINHookFailing
        # One PIN is submitted up to five times.
        expr: sum by (job) (increase(maille_phone_outcomes_total{outcome="hook_failed"}[10m])) > 6
        labels: {severity: ticket}
        annotations:
          summary: The backend does not answer the PIN hook
          description: Callers can only enter meetings that already have a dispatch rule. Check sip.pin_hook and the backend.

      - alert: MailleSubtitlesDown
        expr: maille_transcribe_impaired_rooms{state="down"} > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Subtitles are down for {{ $value }} rooms on {{ $labels.instance }}"
          description: Meetings continue, and their participants are notified. maille status shows the speech server's error.

      - alert: MailleSubtitlesLate
        expr: >-
          (sum by (instance) (increase(maille_transcribe_utterances_total{result=~"late|expired|queue_full"}[10m])) > 20)
          / sum by (instance) (increase(maille_transcribe_utterances_total{result!="crosstalk"}[10m])) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of utterances on {{ $labels.instance }} get no subtitle in time"
          description: The speech server cannot keep up. Use a faster model or server, or adjust transcribe.concurrency.

      - alert: MailleMinutesFailed
        expr: increase(maille_transcribe_events_total{event="minutes_failed"}[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has failed to write a meeting's minutes"
          description: The transcript is kept. The node's log shows the model's error.

      - alert: MailleTURNFailing
        # The short window ends the alert soon after a single burst.
        expr: >-
          increase(maille_turn_failures_total[3m]) > 0
          unless on (instance) instance:maille_node_stopped:timestamp_seconds
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The TURN server of {{ $labels.instance }} refuses clients"
          description: Participants behind strict firewalls cannot connect their media through this node. Add a node to the region, and check the limit on open files.

      - alert: MailleTURNNearlyFull
        expr: sum by (job, instance) (maille_turn_allocations) / on (job, instance) maille_turn_allocations_limit > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The TURN server of {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its allocations"
          description: At the limit, participants behind strict firewalls cannot connect. Add a node to the region.

      - alert: MailleTURNCertificateExpiring
        expr: maille_turn_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The certificate in turn.cert on {{ $labels.instance }} expires within a week"
          description: Clients that need TURN over TLS cannot connect without a valid certificate. Replace the files; no restart is needed.
