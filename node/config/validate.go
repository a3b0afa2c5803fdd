package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"maille/mesh/identity"
	"maille/node/auth"
	"maille/relay/audio"
)

// MaxBootstrap is the largest number of Raft voters in a cluster.
const MaxBootstrap = 5

// maxPlayoutMS is the largest value of the playout-delay RTP header extension: 12 bits in
// units of 10 ms.
const maxPlayoutMS = 40_950

// Validate checks that each setting is valid and that the settings are consistent with each other. All problems are
// reported together, each as an *Error.
func (c Config) Validate() error {
	v := &validation{c: c}
	v.names()
	v.addresses()
	v.ports()
	v.secrets()
	v.cluster()
	v.networks()
	v.audit()
	v.logging()
	v.rooms()
	v.codecs()
	v.audio()
	v.presets()
	v.iceServers()
	v.https()
	v.turn()
	v.proxyProtocol()
	v.webhook()
	v.scopes()
	v.sip()
	v.ingress()
	v.history()
	v.cutover()
	v.usage()
	v.storeQuotas()
	v.meetings()
	v.outboundProxy()
	v.s3()
	v.transcribe()
	return errors.Join(v.errs...)
}

type validation struct {
	c    Config
	errs []error
}

// invalid records an error for a setting.
func (v *validation) invalid(key, format string, a ...any) {
	f, _ := field(key)
	v.errs = append(v.errs, &Error{
		Origin: v.c.origin[key],
		Text:   key + " " + fmt.Sprintf(format, a...) + exampleHint(f),
	})
}

// missing records that a required setting is absent.
func (v *validation) missing(key string) {
	f, _ := field(key)
	v.invalid(key, "is not set in the file or in %s", f.Env())
}

func (v *validation) names() {
	for _, n := range []struct{ key, value string }{{"name", v.c.Name}, {"cluster", v.c.Cluster}} {
		if n.value == "" {
			v.missing(n.key)
		} else if err := identity.ValidName(n.value); err != nil {
			v.invalid(n.key, "%q must be 1 to 63 characters from a-z, 0-9, \"-\", \"_\" and \".\", and must start and end with a letter or digit", n.value)
		}
	}
	if v.c.Region == "" {
		v.missing("region")
	} else if !validRegion(v.c.Region) {
		v.invalid("region", "%q %s", v.c.Region, regionRule)
	}
	for _, d := range []struct{ key, value string }{{"data_dir", v.c.DataDir}, {"certs_dir", v.c.CertsDir}} {
		if d.value == "" {
			v.missing(d.key)
		}
	}
}

const regionRule = `must be 1 to 63 characters from a-z, 0-9 and "-"`

func (v *validation) rooms() {
	for _, pattern := range slices.Sorted(maps.Keys(v.c.RoomRegions)) {
		if len(v.c.RoomRegions[pattern]) == 0 {
			v.invalid("room_regions", "lists no regions for %q; add at least one, or remove the pattern to allow all regions", pattern)
		}
		for _, region := range v.c.RoomRegions[pattern] {
			if !validRegion(region) {
				v.invalid("room_regions", "contains region %q, which %s", region, regionRule)
			}
		}
	}
	if n := v.c.Room.Loudest; n > audio.MaxLoudest {
		v.invalid("room.loudest", "%d must be between 0 and %d", n, audio.MaxLoudest)
	}
	minMS, maxMS := v.c.Room.MinPlayoutDelayMS, v.c.Room.MaxPlayoutDelayMS
	if minMS > maxPlayoutMS {
		v.invalid("room.min_playout_delay_ms", "%d must be between 0 and %d", minMS, maxPlayoutMS)
	}
	if maxMS > maxPlayoutMS {
		v.invalid("room.max_playout_delay_ms", "%d must be between 0 and %d", maxMS, maxPlayoutMS)
	} else if maxMS > 0 && maxMS < minMS {
		v.invalid("room.max_playout_delay_ms", "%d is less than room.min_playout_delay_ms (%d)", maxMS, minMS)
	}
}

// validRegion reports whether s is a name that node/signal accepts in a client's region parameter.
func validRegion(s string) bool {
	return s != "" && len(s) <= 63 && !strings.ContainsFunc(s, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-')
	})
}

func (v *validation) addresses() {
	if v.c.Bind != "" {
		if _, err := netip.ParseAddr(v.c.Bind); err != nil {
			v.invalid("bind", "%q is not an IP address", v.c.Bind)
		}
	}
	for _, a := range v.c.SignalBind {
		if !isIP(a) {
			v.invalid("signal_bind", "%q is not an IP address", a)
		}
	}
	v.extraAddresses()
	for _, s := range v.c.AdvertiseSTUN {
		if _, err := hostPort(s); err != nil {
			v.invalid("advertise_stun", "%q %v", s, err)
		}
	}
	switch a := v.c.Advertise; {
	case a == "":
		v.missing("advertise")
	case unspecified(a) || strings.ContainsAny(a, "/ ") || strings.Contains(a, ":") && !isIP(a):
		v.invalid("advertise", "%q is not a reachable IP address or host name without a port", a)
	case loopback(a) && !loopback(v.c.Bind) && !v.c.singleNode():
		v.invalid("advertise", "%q is a loopback address, which the other nodes cannot reach", a)
	}
	if v.c.PublicURL != "" {
		u, err := url.Parse(v.c.PublicURL)
		if err != nil || u.Host == "" || u.Scheme != "ws" && u.Scheme != "wss" {
			v.invalid("public_url", "%q is not a ws:// or wss:// URL", v.c.PublicURL)
		}
	}
	if host, err := hostPort(v.c.Admin); err != nil {
		v.invalid("admin", "%q %v", v.c.Admin, err)
	} else if !loopback(host) {
		v.invalid("admin", "%q must be a loopback address, because this port is not encrypted", v.c.Admin)
	}
	if _, err := hostPort(v.c.Metrics); v.c.Metrics != "" && err != nil {
		v.invalid("metrics", "%q %v", v.c.Metrics, err)
	}
	for _, s := range v.c.Seeds {
		if host, err := hostPort(s); err != nil {
			v.invalid("seeds", "%q %v", s, err)
		} else if unspecified(host) {
			v.invalid("seeds", "%q does not have a valid host", s)
		}
	}
}

// singleNode reports whether this node can be the only one in the cluster.
func (c Config) singleNode() bool {
	return (c.BootstrapExpect == 1 || c.Standalone()) && len(c.Seeds) == 0
}

func isIP(s string) bool { _, err := netip.ParseAddr(s); return err == nil }
func unspecified(s string) bool {
	a, err := netip.ParseAddr(s)
	return s == "" || err == nil && a.IsUnspecified()
}

func loopback(host string) bool {
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.IsLoopback()
}

// private reports whether host is a loopback or private network address.
func private(host string) bool {
	a, err := netip.ParseAddr(host)
	return loopback(host) || err == nil && a.IsPrivate()
}

// Check runs Validate and, if that succeeds, reports problems that would let the node start but leave it useless or
// open to unauthorized use.
func (c Config) Check() error {
	if err := c.Validate(); err != nil {
		return err
	}
	v := &validation{c: c}
	for _, key := range slices.Sorted(maps.Keys(c.Keys)) {
		if c.Keys[key] == sampleSecret {
			v.sampleSecretUsed(key)
		}
	}
	if c.BootstrapExpect == 0 && len(c.Seeds) == 0 && !c.Standalone() {
		v.invalid("seeds", "is empty and bootstrap_expect is 0, so this node can neither join nor bootstrap a cluster; set bootstrap_expect: 1 for a single node, or set seeds")
	}
	return errors.Join(v.errs...)
}

// Warnings returns messages about settings that are accepted but should be changed.
func (c Config) Warnings() []string {
	out := slices.Concat(c.fileWarnings, c.listWarnings())
	if err := c.Check(); err != nil {
		out = append(out, err.Error())
	}
	if err := auth.CheckKeys(c.APIKeys(), c.Dev); err != nil {
		out = append(out, fmt.Sprintf("keys: %v. This is allowed because %s is a loopback or private address", err, strings.Join(c.signalHosts(), " or ")))
	}
	out = append(out, c.ScopeWarnings(slices.Sorted(maps.Keys(c.Keys)))...)
	if w := c.advertiseWarning(); w != "" {
		out = append(out, w)
	}
	if w := c.Record.S3.credentialsWarning(); w != "" {
		out = append(out, w)
	}
	if transport, _, _ := c.Audit.Collector(); transport == "udp" {
		out = append(out, "audit.forward: UDP has no acknowledgements, so the node cannot resend or report lost lines; use tls:// or tcp://")
	}
	return out
}

func hostPort(s string) (host string, err error) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return "", errors.New("is not host:port")
	}
	if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
		return "", errors.New("does not have a port between 1 and 65535")
	}
	return host, nil
}

func (v *validation) secrets() {
	if v.c.Dev && !(loopback(v.c.Bind) && v.c.signalsOnlyOn(loopback)) {
		v.errs = append(v.errs, &Error{
			Origin: v.c.origin["dev"],
			Text:   "dev requires bind: 127.0.0.1, because anyone can sign tokens with the development keys",
		})
	}
	v.apiKeys()
	if len(v.c.GossipKeys) == 0 {
		v.missing("gossip_keys")
	}
	for i, k := range v.c.GossipKeys {
		if len(k) != gossipKeyLen {
			v.invalid("gossip_keys", "entry %d is %d bytes long, but must be %d", i+1, len(k), gossipKeyLen)
		}
	}
}

func (v *validation) cluster() {
	if n := v.c.BootstrapExpect; n < 0 || n > MaxBootstrap {
		v.invalid("bootstrap_expect", "%d must be between 0 and %d", n, MaxBootstrap)
	}
	if w := v.c.WithoutQuorum; w != Serve && w != Refuse {
		v.invalid("without_quorum", "%q must be serve or refuse", w)
	}
	if o := v.c.Capacity.Overload; o != Serve && o != Refuse && o != "" { // programs that embed a node may leave it empty
		v.invalid("capacity.overload", "%q must be refuse or serve", o)
	}
	if l := v.c.RegionLearning; l != LearnAndMove && l != LearnForJoins && l != LearnNothing && l != "" {
		v.invalid("region_learning", "%q must be move, join or off", l)
	}
}

func (v *validation) logging() {
	if _, ok := logLevels[v.c.LogLevel]; !ok {
		v.invalid("log_level", "%q must be debug, info, warn or error", v.c.LogLevel)
	}
}

func (v *validation) networks() {
	owner := make(map[netip.Prefix]string)
	for _, region := range slices.Sorted(maps.Keys(v.c.RegionCIDRs)) {
		if !validRegion(region) {
			v.invalid("region_cidrs", "contains region %q, which %s", region, regionRule)
		}
		for _, n := range v.c.RegionCIDRs[region] {
			if other, taken := owner[n]; taken && other != region {
				v.invalid("region_cidrs", "assigns %s to both %s and %s", n, other, region)
			}
			owner[n] = region
		}
	}
}

// maxQuotaScale already lets two tables fill the whole store.
const maxQuotaScale = 10

func (v *validation) storeQuotas() {
	if scale := v.c.StoreQuotaScale; scale != 0 || v.c.origin["store_quota_scale"] != "" { // a struct literal may omit it
		v.positiveUpTo("store_quota_scale", scale, maxQuotaScale)
	}
}

func (v *validation) outboundProxy() {
	if u, err := url.Parse(v.c.OutboundProxy); v.c.OutboundProxy != "" && (err != nil || u.Host == "" || !slices.Contains([]string{"http", "https", "socks5"}, u.Scheme)) {
		v.invalid("outbound_proxy", "must be an http://, https:// or socks5:// URL")
	}
}
