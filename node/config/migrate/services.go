package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// serviceRules applies to all of LiveKit's services.
var serviceRules = []rule{{
	`api_key api_secret ws_url redis[] psrpc[] logging[] log_level health_port prometheus_port debug_handler_port cluster_id nodeid`,
	Unnecessary, "the service is built into the node", nil,
}}

var egress = newTable("egress", serviceRules, storageRules, []rule{
	{
		in("session_limits", "file_output_max_duration stream_output_max_duration segment_output_max_duration image_output_max_duration"),
		Translated, "`record.longest_s`: the shortest of them, for every kind of output", (*translation).recordingDuration,
	},
	{"session_limits.file_output_max_size", refused, "recordings are limited by duration, with `record.longest_s`", nil},
	{"backup[] backup_storage[]", Unsupported, "during a storage outage, an upload is retried for 7 days, and the recording stays on disk meanwhile", nil},
	denyingInternal("block_private_storage_addresses? block_private_stream_addresses?"),
	{"template_base", Unsupported, "layouts are composed without a browser, so web templates do not work", nil},
	{"cpu_cost[]", Unnecessary, "the node measures its load; see `capacity.encoders` and `capacity.memory_mb`", nil},
	{"insecure? enable_chrome_sandbox? chrome_flags[] template_port enable_template_sdk? pulse_sink_reap_grace_sec", Unnecessary, "recordings use no browser", nil},
	{
		`max_upload_queue io_create_timeout io_update_timeout io_update_retry_deadline io_selection_timeout io_workers debug[] latency[]
		latency_overrides[] video_encoder_threads enable_one_shot_sender_report_sync? enable_sync_engine?
		audio_tempo_controller[] test_overrides[]`, Unnecessary, tuningText, nil,
	},
})

var sip = newTable("SIP", serviceRules, []rule{
	{"sip_port sip_port_listen rtp_port[]", Translated, "`sip.port` and `sip.media_ports`", (*translation).sipPorts},
	{in("tls", "port port_listen certs[]"), Translated, "`sip.tls_port`, and the first certificate as `sip.cert` and `sip.key`", (*translation).sipTLS},
	copied("max_active_calls", "capacity.calls", (*translation).count),
	{"media_timeout", Translated, "`sip.media_timeout_s`; without it, a silent call is probed instead of ended", (*translation).sipMediaTimeout},
	{"media_timeout_initial", Unsupported, "the first packet may take 30 s, or the media timeout if that is longer", nil},
	{"listen_ip", Unnecessary, "SIP listens on `bind`, and another address is refused", func(t *translation) { t.requireBind("listen_ip") }},
	{"tls.min_version", Unnecessary, "the minimum is TLS 1.2, and `tls1.3` is refused", (*translation).sipTLSVersion},
	{in("tls", "max_version cipher_suites[]"), refused, "SIP uses Go's default TLS versions and cipher suites", nil},
	{"codecs[]", Unsupported, "disabling a SIP codec for the whole node is refused; set `media.codecs` and `media.only_listed_codecs` on a trunk instead", (*translation).sipCodecs},
	{"allow_private_destinations?", Translated, "if `false`, " + denyText, (*translation).sipDestinations},
	{"sip_trunk_ids[]", refused, "every node with a SIP port serves all trunks", nil},
	{
		"use_external_ip? nat_1_to_1_ip media_use_external_ip? media_nat_1_to_1_ip local_net sip_hostname", Unsupported,
		"SIP and its media use the node's `advertise` address", nil,
	},
	{
		"outbound_route_headers[] add_record_route? audio_dtmf? tcp[] tls.key_log tls.alpn[] tls.warn_only? jaeger_url", Unsupported,
		"there is no equivalent", nil,
	},
	{"hide_inbound_port?", Unnecessary, "sources that no trunk allows get no response; a trunk with only a password allows all over TCP and TLS", nil},
	{
		`pprof_port sip_ringing_interval max_cpu_utilization udp_max_payload symmetric_rtp?
		rtp_draining_idle_timeout rtp_draining_duration ignore_local_addr_in_sdp? disable_rejected_invite_cache?
		enable_jitter_buffer? enable_jitter_buffer_prob experimental[]`, Unnecessary, tuningText, nil,
	},
})

var ingress = newTable("ingress", serviceRules, []rule{
	{"rtmp_port", Translated, "`ingress.rtmp_port`", (*translation).rtmpPort},
	{"whip_port", Unnecessary, "WHIP uses the signalling port, so -1 is refused", (*translation).whipPort},
	denyingInternal("block_internal_srt_pull?"),
	{"url_pull_proxy", refused, "URL inputs connect directly; restrict them with `destinations.allow` and `destinations.deny`", nil},
	{"enable_udp_url_pull? multicast_interface", Unsupported, noUDPInputText, nil},
	{"rtc_config[]", Unsupported, "WHIP uses the media ports, addresses and filters of the server's configuration", nil},
	{
		"http_relay_port development? whip_proxy_enabled? cpu_cost[] enable_stream_latency_reduction? service_name node_id psrpc_skip_claim?",
		Unnecessary, tuningText, nil,
	},
})

// Defaults of LiveKit's services.
const (
	defaultSIPPort, defaultSIPTLSPort = 5060, 5061
	defaultRTPStart, defaultRTPEnd    = 10000, 20000
	defaultRTMPPort                   = 1935
)

func (t *translation) recordingDuration() {
	var from []string
	shortest := math.Inf(1)
	for _, output := range []string{"file", "stream", "segment", "image"} {
		key := "session_limits." + output + "_output_max_duration"
		if d := t.duration(key); d > 0 {
			from, shortest = append(from, key), min(shortest, math.Ceil(d.Seconds()))
		}
	}
	if from != nil {
		t.set("record.longest_s", int64(shortest), from...)
		t.note(Attention, fmt.Sprintf("one limit of %.0f s applies to files, streams, segments and images alike", shortest), from...)
	}
}

func (t *translation) sipPorts() {
	t.sipPort("sip.port", "sip_port", "sip_port_listen", defaultSIPPort)
	first, last := t.portRange("rtp_port")
	if last == first {
		last = defaultRTPEnd
	}
	t.set("sip.media_ports", fmt.Sprintf("%d-%d", cmp.Or(first, defaultRTPStart), last), "rtp_port")
}

func (t *translation) sipPort(to, announced, listen string, byDefault int64) {
	public := cmp.Or(t.count(announced), byDefault)
	port := cmp.Or(t.count(listen), public)
	t.set(to, port, listen, announced)
	if port != public {
		t.note(Unsupported, fmt.Sprintf("the node announces the port that it listens on, %d", port), announced, listen)
	}
}

func (t *translation) sipTLS() {
	const key = "tls.certs"
	var certs []struct {
		Cert string `yaml:"cert_file"`
		Key  string `yaml:"key_file"`
	}
	if t.decodeEntries(key, &certs, "a list of entries with cert_file and key_file"); len(certs) == 0 {
		return
	}
	t.sipPort("sip.tls_port", "tls.port", "tls.port_listen", defaultSIPTLSPort)
	t.set("sip.cert", t.absolute(certs[0].Cert), key)
	t.set("sip.key", t.absolute(certs[0].Key), key)
	if len(certs) > 1 {
		t.note(Unsupported, "only the first certificate is used", key)
	}
}

func (t *translation) sipTLSVersion() {
	const key = "tls.min_version"
	if strings.HasSuffix(t.text(key), "1.3") {
		t.note(refused, "SIP also accepts TLS 1.2", key)
	}
}

func (t *translation) sipMediaTimeout() {
	const key = "media_timeout"
	if d := t.duration(key); d > 0 {
		t.set("sip.media_timeout_s", int64(math.Ceil(d.Seconds())), key)
	}
}

func (t *translation) sipCodecs() {
	var enabled map[string]bool
	t.decode("codecs", &enabled, "a map from codec names to true or false")
	if slices.Contains(slices.Collect(maps.Values(enabled)), false) {
		t.note(refused, "SIP codecs cannot be disabled for the whole node; set media.codecs and media.only_listed_codecs on a trunk instead", "codecs")
	}
}

func (t *translation) rtmpPort() {
	t.set("ingress.rtmp_port", max(cmp.Or(t.number("rtmp_port"), defaultRTMPPort), 0), "rtmp_port")
}

func (t *translation) whipPort() {
	if t.number("whip_port") < 0 {
		t.note(refused, "WHIP is always available on the signalling port, to holders of a stream key or a token", "whip_port")
	}
}
