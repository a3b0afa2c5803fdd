package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"

	"maille/node/auth"
	"maille/relay/audio"
)

// Config holds the configuration of one node. Start from Default. Each setting is documented in the fields table.
type Config struct {
	Name            string            `yaml:"name"`
	Cluster         string            `yaml:"cluster"`
	Region          string            `yaml:"region"`
	DataDir         string            `yaml:"data_dir"`
	CertsDir        string            `yaml:"certs_dir"`
	Bind            string            `yaml:"bind"`
	SignalBind      []string          `yaml:"signal_bind"`
	Advertise       string            `yaml:"advertise"`
	AdvertiseExtra  []string          `yaml:"advertise_extra"`
	AdvertiseSTUN   []string          `yaml:"advertise_stun"`
	PublicURL       string            `yaml:"public_url"`
	ICEServers      ICEServers        `yaml:"ice_servers"`
	Ports           Ports             `yaml:"ports"`
	HTTPS           HTTPS             `yaml:"https"`
	TURN            TURN              `yaml:"turn"`
	Admin           string            `yaml:"admin"`
	Metrics         string            `yaml:"metrics"`
	Keys            map[string]string `yaml:"keys"` // secrets by API key
	Dev             bool              `yaml:"dev"`
	Seeds           []string          `yaml:"seeds"`
	GossipKeys      Keyring           `yaml:"gossip_keys"`
	BootstrapExpect int               `yaml:"bootstrap_expect"`
	WithoutQuorum   string            `yaml:"without_quorum"` // Serve or Refuse
	DrainS          uint32            `yaml:"drain_s"`
	StoreQuotaScale uint32            `yaml:"store_quota_scale"`
	BandwidthMbit   uint32            `yaml:"bandwidth_mbit"`
	RegionCIDRs     Networks          `yaml:"region_cidrs"`
	RegionLearning  string            `yaml:"region_learning"` // LearnAndMove, LearnForJoins or LearnNothing
	RoomRegions     RoomRegions       `yaml:"room_regions"`
	TrustedProxies  Prefixes          `yaml:"trusted_proxies"`
	ProxyProtocol   []string          `yaml:"proxy_protocol"`
	OutboundProxy   string            `yaml:"outbound_proxy"`
	Destinations    Destinations      `yaml:"destinations"`
	Capacity        Capacity          `yaml:"capacity"`
	Scopes          Scopes            `yaml:"scopes"`
	UnscopedKeys    []string          `yaml:"unscoped_keys"`
	Room            Room              `yaml:"room"`
	Audio           Audio             `yaml:"audio"`
	Limit           Limit             `yaml:"limit"`
	Ingress         Ingress           `yaml:"ingress"`
	Webhook         Webhook           `yaml:"webhook"`
	Audit           Audit             `yaml:"audit"`
	History         History           `yaml:"history"`
	Usage           Usage             `yaml:"usage"`
	Record          Record            `yaml:"record"`
	Transcribe      Transcribe        `yaml:"transcribe"`
	SIP             SIP               `yaml:"sip"`
	Meetings        Meetings          `yaml:"meetings"`
	Cutover         Cutover           `yaml:"cutover"`
	LogLevel        string            `yaml:"log_level"`

	// origin maps each setting's key to its source, for error messages: a file and line, or the name of an environment
	// variable or flag. Defaults have no entry.
	origin map[string]string
	live   *live // nil unless the configuration is Reloadable

	fileWarnings []string
}

// Ports holds the ports that the node listens on, all on the Bind address.
type Ports struct {
	Signal   int `yaml:"signal"`
	MediaTCP int `yaml:"ice_tcp"`
	MediaUDP int `yaml:"media_udp"`
	Link     int `yaml:"link"`
	Cluster  int `yaml:"cluster"`
	Gossip   int `yaml:"gossip"`
}

// Destinations restricts the addresses to which API requests can make a node connect.
type Destinations struct {
	Allow Prefixes `yaml:"allow"`
	Deny  Prefixes `yaml:"deny"`
}

// Capacity limits the work that a node accepts. A limit of 0 is derived from the machine.
type Capacity struct {
	Overload string `yaml:"overload"` // Serve or Refuse
	MemoryMB uint32 `yaml:"memory_mb"`
	Encoders uint32 `yaml:"encoders"`
	Calls    uint32 `yaml:"calls"`
}

// Values of RegionLearning. The empty string means LearnAndMove.
const (
	LearnAndMove  = "move"
	LearnForJoins = "join"
	LearnNothing  = "off"
)

// Values of WithoutQuorum and Capacity.Overload.
const (
	Serve  = "serve"
	Refuse = "refuse"
)

// Default returns the default configuration. It does not pass Validate, because some settings,
// such as the name of the node, have no default.
func Default() Config {
	return Config{
		Cluster:  "maille",
		DataDir:  "/var/lib/maille",
		CertsDir: "/etc/maille/certs",
		Ports:    Ports{Signal: 7880, MediaTCP: 7881, MediaUDP: 7882, Link: 7883, Cluster: 7884, Gossip: 7946},
		HTTPS:    HTTPS{Port: DefaultHTTPSPort},
		Admin:    "127.0.0.1:6789",
		// The timeouts are the defaults of LiveKit's server.
		Room:            Room{EmptyTimeoutS: 300, DepartureTimeoutS: 20, Loudest: audio.Default},
		Audit:           Audit{Addresses: Masked, Facility: defaultFacility},
		History:         History{RetentionDays: 7, MaxSizeMB: 4096},
		SIP:             SIP{MediaPorts: "10000-19999", Language: "en", WaitS: 900},
		Meetings:        defaultMeetings,
		WithoutQuorum:   Serve,
		RegionLearning:  LearnAndMove,
		Capacity:        Capacity{Overload: Refuse},
		DrainS:          25, // Kubernetes kills a container 30 s after SIGTERM
		StoreQuotaScale: 1,
		LogLevel:        "info",
	}
}

// maxFileSize is the maximum size of a configuration file, in bytes.
const maxFileSize = 1 << 20

// Load returns the defaults, overridden by the file at path and then by the MAILLE_* environment variables. An empty
// path means no file. Relative paths in the file are resolved against its directory. The caller applies flags and calls
// Validate.
func Load(path string) (Config, error) {
	var text []byte
	if path != "" {
		var err error
		if text, err = ReadFile(path); err != nil {
			return Default(), err
		}
	}
	return LoadText(path, text)
}

// LoadText is Load for a file that has been read already. A pipe can be read only once.
func LoadText(path string, text []byte) (Config, error) {
	c := Default()
	if path != "" {
		var err error
		if c, err = Parse(path, text); err != nil {
			return c, err
		}
		c.relativeTo(filepath.Dir(path))
	}
	return c, c.SetEnv(os.Environ())
}

// Read returns the defaults, overridden by the file at path. Relative paths are left unresolved.
func Read(path string) (Config, error) {
	b, err := ReadFile(path)
	if err != nil {
		return Default(), err
	}
	return Parse(path, b)
}

// ReadFile returns the content of a configuration file.
func ReadFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: no such file; specify an existing file, or omit it to use only MAILLE_* environment variables", path)
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if len(b) > maxFileSize {
		return nil, fmt.Errorf("%s: file is larger than %d bytes", path, maxFileSize)
	}
	return b, err
}

// APIKeys returns Keys, plus the development key pair if Dev is set.
func (c Config) APIKeys() map[string]string {
	if _, own := c.Keys[auth.DevKey]; !c.Dev || own {
		return c.Keys
	}
	keys := map[string]string{auth.DevKey: auth.DevSecret}
	maps.Copy(keys, c.Keys)
	return keys
}

// BindAddr returns the address to listen on for a port.
func (c Config) BindAddr(port int) string { return net.JoinHostPort(c.Bind, strconv.Itoa(port)) }

// SignalAddrs returns the addresses that the signalling port listens on.
func (c Config) SignalAddrs() (addrs []string) {
	for _, host := range c.SignalBind {
		addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(c.Ports.Signal)))
	}
	if addrs == nil {
		return []string{c.BindAddr(c.Ports.Signal)}
	}
	return addrs
}

// AdvertiseAddr returns the address that other nodes and clients dial for a port.
func (c Config) AdvertiseAddr(port int) string {
	return net.JoinHostPort(c.Advertise, strconv.Itoa(port))
}

// ClusterAt derives another node's cluster address from its gossip address, assuming the same offset between the two
// ports as on this node. This works both when all nodes use the same ports and when several nodes share a machine.
func (p Ports) ClusterAt(gossip string) (string, error) {
	host, port, err := net.SplitHostPort(gossip)
	if err != nil {
		return "", err
	}
	n, err := strconv.Atoi(port)
	return net.JoinHostPort(host, strconv.Itoa(n+p.Cluster-p.Gossip)), err
}

// RenewedCert returns the path where a node stores its automatically renewed certificate, since it cannot write to
// CertsDir.
func (c Config) RenewedCert() string { return filepath.Join(c.DataDir, "certificate.pem") }

// Level returns LogLevel as a slog.Level.
func (c Config) Level() slog.Level { return logLevels[c.LogLevel] }

var logLevels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
}

// SignalURL returns the base URL of this node for clients.
func (c Config) SignalURL() string {
	if c.PublicURL != "" {
		return c.PublicURL
	}
	if c.HTTPS.Domain != "" {
		return "wss://" + c.HTTPS.Authority()
	}
	return "ws://" + c.AdvertiseAddr(c.Ports.Signal)
}

// RegionOf is NameOf for RegionCIDRs.
func (c Config) RegionOf(addr string) string { return c.RegionCIDRs.NameOf(addr) }

// NameOf returns the name with the longest prefix that contains addr, an IP address with or without a port. It returns ""
// if there is none.
func (named Networks) NameOf(addr string) string {
	ip, err := netip.ParseAddr(addr)
	if err != nil {
		ap, err := netip.ParseAddrPort(addr)
		if err != nil {
			return ""
		}
		ip = ap.Addr()
	}
	ip = ip.Unmap().WithZone("")
	best, bits := "", -1
	for name, networks := range named {
		for _, n := range networks {
			// There are no ties, because Validate rejects a network that is assigned to two names.
			if n.Contains(ip) && n.Bits() > bits {
				best, bits = name, n.Bits()
			}
		}
	}
	return best
}
