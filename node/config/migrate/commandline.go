package migrate

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Flags and variables of LiveKit's server that are not settings.
const (
	// BodyEnv and BodyFlag hold a whole configuration, which replaces the file.
	BodyEnv  = "LIVEKIT_CONFIG"
	BodyFlag = "config-body"
	// LenientFlag makes unknown keys a warning. LiveKit's Helm chart passes it.
	LenientFlag = "disable-strict-config"
)

var profileFlags = []string{"cpuprofile", "memprofile"}

// An override is a flag and a variable that set a key. Either name may be empty.
type override struct{ key, flag, env string }

// overrides lists the flags and variables in the order in which LiveKit's server applies them: one for each single value,
// named after its key, and then the documented ones.
var overrides = append(generatedOverrides(), []override{
	{"rtc.node_ip", "rtc.node_ip.ipv4", "LIVEKIT_RTC_NODE_IP_IPV4"},
	{"rtc.udp_port", "rtc.udp_port.start", "LIVEKIT_RTC_UDP_PORT_START"},
	{"development", "dev", ""},
	{"key_file", "key-file", ""},
	{"keys", "keys", "LIVEKIT_KEYS"},
	{"redis.address", "redis-host", "REDIS_HOST"},
	{"redis.password", "redis-password", "REDIS_PASSWORD"},
	{"turn.cert_file", "", "LIVEKIT_TURN_CERT"},
	{"turn.key_file", "", "LIVEKIT_TURN_KEY"},
	{"rtc.node_ip", "node-ip", "NODE_IP"},
	{"rtc.udp_port", "udp-port", "UDP_PORT"},
	{"bind_addresses", "bind", ""},
}...)

func generatedOverrides() (out []override) {
	for _, key := range slices.Sorted(maps.Keys(server.shapes)) {
		if server.shapes[key] != structured {
			out = append(out, override{key, key, "LIVEKIT_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))})
		}
	}
	return out
}

// Flags returns the flags of LiveKit's server, without leading dashes. The value is true for a flag that takes no
// argument.
func Flags() map[string]bool {
	flags := map[string]bool{BodyFlag: false, LenientFlag: true}
	for _, name := range profileFlags {
		flags[name] = false
	}
	for _, o := range overrides {
		if o.flag != "" {
			flags[o.flag] = server.shapes[o.key] == boolean
		}
	}
	return flags
}

// serviceLink matches the value of NAME_PORT, which Kubernetes sets for each service, such as one named livekit.
var serviceLink = regexp.MustCompile(`^(tcp|udp)://`)

// Variables returns the LIVEKIT_* variables in env that configure LiveKit's server. Clients use others, such as
// LIVEKIT_URL.
func Variables(env map[string]string) (names []string) {
	if env[BodyEnv] != "" {
		names = append(names, BodyEnv)
	}
	for _, o := range overrides {
		if strings.HasPrefix(o.env, "LIVEKIT_") && o.inEnv(env) {
			names = append(names, o.env)
		}
	}
	return names
}

func (o override) inEnv(env map[string]string) bool {
	return o.env != "" && env[o.env] != "" && !serviceLink.MatchString(env[o.env])
}

// override applies flags and variables to the server's settings.
func (d *document) override(flags, env map[string]string) {
	for _, o := range overrides {
		if text, set := flags[o.flag]; set {
			d.values[o.key] = value{plain(text), "--" + o.flag}
		} else if o.inEnv(env) {
			d.values[o.key] = value{plain(env[o.env]), o.env}
		}
	}
}
