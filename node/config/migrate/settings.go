package migrate

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"maille/node/config"
)

func (t *translation) keys() {
	const form = `API keys in the form "key: secret", with a space after the colon`
	from, keys := "keys", map[string]string(nil)
	if path := t.expand(t.text("key_file")); path != "" {
		from = "key_file"
		if text, ok := t.secretFile(from, path); ok && (!decodeText(text, &keys) || len(keys) == 0) {
			t.fail(from, "must contain "+form)
		}
	} else if n := t.values[from].node; n != nil && n.Kind == yaml.ScalarNode { // from a flag or a variable
		if !decodeText([]byte(n.Value), &keys) {
			t.fail(from, "must be "+form)
		}
	} else {
		t.decode(from, &keys, form)
	}
	if len(keys) > 0 {
		t.set("keys", keys, from)
	}
}

func (t *translation) presets(key string) (presets map[string]any) {
	t.decode(key, &presets, "a map of room configurations")
	for name, preset := range presets {
		if preset == nil {
			presets[name] = struct{}{}
		}
	}
	return presets
}

func (t *translation) codecs() {
	const key = "room.enabled_codecs"
	var codecs []struct {
		Mime string
		Fmtp string `yaml:"fmtp_line"`
	}
	t.decodeEntries(key, &codecs, "a list of entries such as {mime: video/vp8}")
	if !t.has(key) || t.reported[key] {
		return
	}
	var types []string
	for _, c := range codecs {
		if c.Fmtp != "" {
			t.fail(key, "has an fmtp_line, a restriction that maille cannot enforce because it enables a codec with all its profiles. To start without it, remove the fmtp_line")
			return
		}
		types = append(types, c.Mime)
	}
	if len(types) == 0 {
		t.note(refused, "an empty list enables all codecs; to forbid publishing, issue tokens without canPublish", key)
		return
	}
	t.set(key, types, key)
}

func (t *translation) playoutDelay() {
	const section = "room.playout_delay."
	if t.flag(section + "enabled") {
		t.set("room.min_playout_delay_ms", t.count(section+"min"), section+"min", section+"enabled")
		t.set("room.max_playout_delay_ms", t.count(section+"max"), section+"max")
	}
}

func (t *translation) deprecatedLimits() {
	for _, name := range []string{"max_metadata_size", "max_room_name_length", "max_participant_identity_length"} {
		if n := t.count("room." + name); n != 0 {
			t.set("limit."+name, n, "room."+name)
		}
	}
}

func (t *translation) speakerInterval() {
	const key = "audio.update_interval"
	if ms := t.count(key); ms != 0 {
		t.set(key, ms, key)
	} else {
		t.note(Unsupported, "active speaker detection cannot be turned off", key)
	}
}

func (t *translation) dataFeatures() {
	for _, key := range t.present([]string{"enable_data_tracks", "enable_participant_data_blob"}) {
		if t.flag(key) {
			t.note(Unnecessary, "always enabled", key)
		} else {
			t.note(refused, "the feature is always enabled; to forbid sending data, issue tokens with canPublishData: false", key)
		}
	}
}

var notInRegion = regexp.MustCompile(`[^a-z0-9-]+`)

func (t *translation) region() {
	if name := t.text("region"); name != "" {
		t.set("region", notInRegion.ReplaceAllString(strings.ToLower(name), "-"), "region")
	}
}

func (t *translation) logLevel() {
	for _, key := range []string{"log_level", "logging.level"} {
		level := strings.ToLower(t.text(key))
		if level == "" {
			continue
		}
		aliases := map[string]string{"warning": "warn", "dpanic": "error", "panic": "error", "fatal": "error"}
		t.set("log_level", cmp.Or(aliases[level], level), key)
		return
	}
}

func (t *translation) webhooks() {
	const urls, include, exclude = "webhook.urls", "webhook.filter_params.include_events", "webhook.filter_params.exclude_events"
	from, listed := include, t.list(include)
	if len(listed) == 0 {
		from, listed = exclude, t.list(exclude)
	}
	if len(listed) > 0 {
		events := slices.DeleteFunc(slices.Clone(config.WebhookEvents), func(e string) bool { return slices.Contains(listed, e) == (from == exclude) })
		if len(events) == 0 { // an empty webhook.events would mean all events
			t.note(Attention, "the filter allows no event, so no webhooks are sent", urls, from)
			return
		}
		t.set("webhook.events", events, from)
	}
	if list := t.list(urls); len(list) > 0 {
		t.set(urls, list, urls)
	}
}

// baseURL returns a URL setting, or "" if it has no host. LiveKit's generator writes "http:///w" if no WHIP domain is given.
func (t *translation) baseURL(key string) string {
	text := t.text(key)
	if u, err := url.Parse(text); err == nil && u.Scheme != "" && u.Opaque == "" && u.Host == "" {
		t.note(Attention, "has no host name, so the node's own address is used", key)
		return ""
	}
	return text
}

func (t *translation) ingressURLs() {
	const rtmp, whip = "ingress.rtmp_base_url", "ingress.whip_base_url"
	if url := t.baseURL(rtmp); url != "" {
		t.set(rtmp, url, rtmp)
		t.note(Attention, "the node accepts RTMP itself if ingress.rtmp_port is set, which importing ingress.yaml does; stop LiveKit's ingress service", rtmp)
	}
	if url := t.baseURL(whip); url != "" {
		t.set(whip, url, whip)
		t.note(Attention, "must now lead to /w on the signalling port, and no longer to LiveKit's ingress service", whip)
	}
}
