package broken

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"maille/bench/integration"
)

var binary = flag.String("maille", "", "absolute path of the maille binary")

const (
	apiKey    = "APIbroken"
	apiSecret = "a-secret-for-broken-deployments-of-32-bytes"

	// The ports are below the ephemeral range and differ from the defaults, which a development cluster may be using.
	signalPort, mediaPort, adminPort = "18880", "18882", "18789"
)

const configFile = `region: paris
bind: %[1]s
advertise: %[1]s
admin: %[1]s:` + adminPort + `
data_dir: data
ports: {signal: ` + signalPort + `, ice_tcp: 18881, media_udp: ` + mediaPort + `,
  link: 18883, cluster: 18884, gossip: 18946}
keys: {` + apiKey + `: ` + apiSecret + `}
capacity: {overload: serve}
meetings: {enabled: true}
`

// server is a single maille server in the region paris.
type server struct{ ip string }

func (s *server) url() string   { return "ws://" + s.ip + ":" + signalPort }
func (s *server) admin() string { return s.ip + ":" + adminPort }

func startServer(t *testing.T, number int) *server {
	t.Helper()
	s := &server{ip: fmt.Sprintf("127.78.%d.%d", os.Getpid()%256, number)} // the process ID keeps concurrent runs apart
	config := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(config, fmt.Appendf(nil, configFile, s.ip), 0o600); err != nil {
		t.Fatal(err)
	}
	integration.StartProcess(t, exec.Command(*binary, "serve", "-c", config)).AwaitReady(s.admin())
	return s
}

// waitingRoomLink creates a meeting whose guests wait for a host, and returns its guest link.
func (s *server) waitingRoomLink(t *testing.T) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), *binary, "meeting", "create", "--admin", s.admin()).CombinedOutput()
	link := regexp.MustCompile(`(?i)guest.*(http\S+)`).FindSubmatch(out)
	if err != nil || link == nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(link[1])
}
