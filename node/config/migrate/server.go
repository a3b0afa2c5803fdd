package migrate

var (
	server = newTable(serverProgram, accessRules, networkRules, turnRules, roomRules, builtInRules(), operationRules)
	// tables starts with the server, because the services' rules depend on its addresses.
	tables = []*table{server, egress, sip, ingress}
)

const (
	serverProgram  = "server"
	tuningText     = "tunes LiveKit's implementation"
	noUDPInputText = "a URL input cannot be a `udp://` URL; use SRT"
)

var accessRules = []rule{
	{"keys[] key_file", Translated, "`keys`. The key file takes precedence.", (*translation).keys},
	{
		in("token_revocation", "enabled? ttl"), Translated,
		"`room.revocation_s`. Without it, a removal still revokes a participant's tokens, and a withdrawn permission still limits them.",
		(*translation).tokenRevocation,
	},
}

var networkRules = []rule{
	copied("port", "ports.signal", (*translation).number),
	copied("rtc.tcp_port", "ports.ice_tcp", (*translation).number),
	{
		in("rtc", "port_range_start port_range_end udp_port[]"), Translated,
		"`ports.media_udp`: one port of the range, 7882 if the range contains it and otherwise the first", (*translation).mediaPort,
	},
	{
		in("rtc", "node_ip[] use_external_ip? stun_servers[]"), Translated,
		"`advertise` and `advertise_extra`, or `advertise_stun`. The STUN servers also go to clients, in `ice_servers`.", (*translation).advertise,
	},
	{
		in("rtc", "interfaces.includes[] interfaces.excludes[] ips.includes[] ips.excludes[] enable_loopback_candidate?"), Translated,
		"`bind`: one address of this machine that passes the filters", (*translation).mediaAddress,
	},
	{
		"rtc.external_ip_only?", Unnecessary,
		"clients only get the advertised addresses, unless `bind` is set", (*translation).externalOnly,
	},
	{"rtc.advertise_internal_ip?", Translated, "`advertise_extra`: the machine's private IPv4 addresses", (*translation).internalAddresses},
	{"rtc.require_ipv4?", Unnecessary, "STUN servers are asked over IPv4, unless `bind` is an IPv6 address", nil},
	{in("webtransport", "port tls_cert_file tls_key_file"), Unsupported, "clients and agent workers connect by WebSocket", nil},
	{"rtc.enable_warp?", Unsupported, "ICE, DTLS and SCTP each have their own handshake", nil},
	{in("rtc.flexfec", "upstream_enabled? downstream_enabled?"), Unsupported, "FlexFEC is not negotiated; lost video packets are retransmitted", nil},
	{
		"bind_addresses[] development?", Translated,
		"`signal_bind`, and the development key if `development` is set without keys. See [Development mode](#development-mode).", (*translation).signalAddresses,
	},
	{"rtc.force_tcp?", refused, "the node always offers UDP; block `ports.media_udp` in the firewall instead", nil},
	{in("rtc", "use_mdns? use_stun_port_as_ice?"), Unsupported, "clients get the node's IP address and one UDP port", nil},
	{
		in("rtc", `skip_external_ip_validation? use_ice_lite? batch_io.batch_size batch_io.max_flush_interval sctp_min_cwnd
			sctp_fast_rtx_wnd sctp_cwnd_ca_step host_acceptance_min_wait srflx_acceptance_min_wait prflx_acceptance_min_wait
			relay_acceptance_min_wait strict_acks? packet_buffer_size packet_buffer_size_video packet_buffer_size_audio
			pli_throttle.low_quality pli_throttle.mid_quality pli_throttle.high_quality allow_tcp_fallback?
			tcp_fallback_rtt_threshold allow_udp_unstable_fallback? reconnect_on_publication_error?
			reconnect_on_subscription_error? reconnect_on_data_channel_error? data_channel_max_buffered_amount
			datachannel_slow_threshold datachannel_lossy_target_latency datachannel_data_track_target_latency
			forward_stats.summary_interval forward_stats.report_interval forward_stats.report_window
			enable_rtp_stream_restart_detection? external_ip_retries external_ip_retry_interval external_ip_stun_timeout
			external_ip_validation_timeout rtx_budget.audio.max_ratio rtx_budget.audio.burst_bytes rtx_budget.video.max_ratio
			rtx_budget.video.burst_bytes`), Unnecessary, tuningText, nil,
	},
	{
		in("rtc.congestion_control", `enabled? allow_pause? use_send_side_bwe_interceptor? use_send_side_bwe?
			send_side_bwe_pacer stream_allocator[] remote_bwe[] send_side_bwe[]`), Unnecessary,
		"congestion control is always on and has no settings", nil,
	},
}

var turnRules = []rule{
	{
		"rtc.turn_servers[]", Translated,
		"`ice_servers`. With a shared secret, each client gets its own credential.", (*translation).turnServers,
	},
	{
		in("turn", "enabled? domain udp_port tls_port cert_file key_file external_tls? bind_addresses[]"), Translated,
		"`turn.*`, if TURN is enabled. An address other than `bind` is refused.", (*translation).turn,
	},
	{
		in("turn", "proxy_protocol? proxy_protocol_trusted_cidrs[]"), Translated,
		"`proxy_protocol: turn.tls_port` and `trusted_proxies`", (*translation).turnProxyProtocol,
	},
	{
		in("turn", "relay_range_start relay_range_end allow_restricted_peer_cidrs[] deny_peer_cidrs[] per_allocation_permission_limit ttl_seconds"), Unnecessary,
		"the TURN server relays only to the media ports of this node and of nodes with the same `https.domain`, so it needs no relay port range", nil,
	},
}

var roomRules = []rule{
	copied("room.auto_create?", "room.auto_create", (*translation).flag),
	copied("room.max_participants", "room.max_participants", (*translation).count),
	copied("room.empty_timeout", "room.empty_timeout_s", (*translation).count),
	copied("room.departure_timeout", "room.departure_timeout_s", (*translation).count),
	copied("room.enable_remote_unmute?", "room.remote_unmute", (*translation).flag),
	copied("room.room_configurations[]", "room.room_configurations", (*translation).presets),
	{"room.enabled_codecs[]", Translated, "`room.enabled_codecs`. An entry with `fmtp_line` is refused.", (*translation).codecs},
	{
		in("room.playout_delay", "enabled? min max"), Translated,
		"`room.min_playout_delay_ms` and `room.max_playout_delay_ms`", (*translation).playoutDelay,
	},
	{"room.sync_streams?", Unsupported, "set `sync_streams` in CreateRoom or in a room preset", nil},
	{"room.enable_full_room_in_webhooks?", Unsupported, "track events carry only the room's name and SID; call ListRooms for the rest", nil},
	sameNumbers(in("limit", `num_tracks bytes_per_sec subscription_limit_video subscription_limit_audio max_metadata_size
		max_attributes_size max_room_name_length max_participant_identity_length max_participant_name_length
		max_data_blob_key_length max_data_blobs_size max_data_track_custom_encoding_length
		max_lk_attributes_size max_data_tracks_per_participant`),
		0, "the same keys. Where LiveKit has no limit or a higher one, the [built-in limit](limits.md) applies."),
	{
		in("room", "max_metadata_size max_room_name_length max_participant_identity_length"), Translated,
		"the same keys in `limit`", (*translation).deprecatedLimits,
	},
	// For us, 0 means the default. 1 has the effect that 0 has in LiveKit.
	sameNumbers(in("audio", "active_level min_percentile smooth_intervals"), 1, "the same keys"),
	{"audio.update_interval", Translated, "the same key", (*translation).speakerInterval},
	{in("audio", "active_red_encoding? enable_loss_proxying?"), Unsupported, "audio is forwarded as its publisher encodes it", nil},
	{
		"enable_data_tracks? enable_participant_data_blob?", Unnecessary,
		"always enabled, so `false` is refused", (*translation).dataFeatures,
	},
	{"agents.enable_user_data_redaction?", refused, "agents are not told to redact user data; configure that in the agent", nil},
	{"agents.enable_user_data_recording?", Unsupported, "agents are not told to record their sessions; configure that in the agent", nil},
	{"agents.endpoints.disabled?", Unnecessary, "the node never serves HTTP endpoints of agents", nil},
	{in("agents.endpoints", "max_streams max_tunnels tunnel_drain_timeout"), Unsupported, "the node serves no HTTP endpoints of agents", nil},
	{
		in("room", "create_room_timeout create_room_attempts update_batch_target_size") +
			in("video", "dynacast_pause_delay codec_regression_threshold stream_tracker_manager[]") +
			"agents.target_load limit.subscribe_pace_shadow_rates[]",
		Unnecessary, tuningText, nil,
	},
}

var operationRules = []rule{
	{"region", Translated, "`region`, in lower case and with dashes", (*translation).region},
	{"log_level logging.level", Translated, "`log_level`", (*translation).logLevel},
	{
		in("logging", `json? sample? sample_initial sample_interval item_sample_seconds item_sample_initial
			item_sample_interval component_levels[] pion_level`), Unnecessary,
		"the log is JSON unless it goes to a terminal, and has one level", nil,
	},
	copied("webhook.api_key", "webhook.api_key", (*translation).text),
	{
		in("webhook", "urls[] filter_params.include_events[] filter_params.exclude_events[]"), Translated,
		"`webhook.urls` and `webhook.events`", (*translation).webhooks,
	},
	{
		in("webhook", "block_private_addresses? blocked_cidrs[] allowed_cidrs[]"), Translated,
		denyText + ", and `destinations.allow`", (*translation).webhookDestinations,
	},
	{"ingress.enable_udp_url_pull?", Unsupported, noUDPInputText, nil},
	{in("ingress", "rtmp_base_url whip_base_url"), Translated, "the same keys", (*translation).ingressURLs},
	{
		"prometheus_port prometheus.port prometheus.room_exclude_regex", Unsupported,
		"metrics have other names and are served at `/metrics` on the `admin` address; to scrape them from another machine, set `metrics`", nil,
	},
	{
		in("prometheus", "username password"), refused,
		"metrics have no password; they are served only on loopback, unless you set `metrics`", nil,
	},
	{"debug_handler.port debug_handler_port[]", Unsupported, "the `admin` address serves `/debug/pprof/profile`", nil},
	{"trace.jaeger_url", Unsupported, "set `OTEL_EXPORTER_OTLP_ENDPOINT` to export traces", nil},
	{
		in("redis", `address username password db use_tls? tls.enabled? tls.insecure? tls.server_name tls.ca_cert_file
			tls.client_cert_file tls.client_key_file sentinel_master_name sentinel_username sentinel_password
			sentinel_addresses[] cluster_addresses[] dial_timeout read_timeout write_timeout max_redirects pool_timeout
			pool_size`), Unnecessary, "nodes keep their state themselves, and only use Redis to refuse a second server", (*translation).redis,
	},
	{
		in("node_selector", "kind sort_by algorithm cpu_load_limit sysload_limit regions[]"), Unnecessary,
		"participants go to the nearest node that has capacity, and an overloaded node refuses new ones (`capacity.overload`)", nil,
	},
	{"signal_relay.wait_on_shutdown?", Unnecessary, "a stopping node moves its clients to other nodes", nil},
	{
		in("signal_relay", "retry_timeout min_retry_interval max_retry_interval stream_buffer_size connect_attempts") +
			in("psrpc", "max_attempts timeout backoff buffer_size compression.quality compression.threshold compression.max_decompressed_size") +
			in("api", "execution_timeout check_interval max_check_interval enable_psrpc_for_get_list_participants?") +
			in("node_stats", "stats_update_interval stats_rate_measurement_intervals[] stats_max_delay host_cpu?") +
			in("webhook", "url_notifier.num_workers url_notifier.queue_size resource_url_notifier.max_age resource_url_notifier.max_depth") +
			in("metric", "timestamper_config[] collector[] reporter[]") + "sip",
		Unnecessary, tuningText, nil,
	},
}
