package upgrade

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/bench/integration"
	"maille/node/auth"
	adminpb "maille/proto/admin"
)

const (
	apiKey    = "APIupgrade"
	apiSecret = "a-secret-for-upgrades-of-32-bytes-or-more"

	// stepTimeout limits each wait. It exceeds the longest pause between webhook retries, which is one minute.
	stepTimeout  = 2 * time.Minute
	pollInterval = 200 * time.Millisecond
)

// All nodes use the same ports on different addresses, because a call transfer only changes the host. The ports are
// below the ephemeral range and differ from the defaults, which a development cluster may be using.
const (
	signalPort = "19880"
	adminPort  = "19789"
	sipPort    = 19060
)

// configFile must be valid for both releases. A draining node transfers its calls 5 s before drain_s expires.
const configFile = `name: %[1]s
region: %[1]s
bind: %[2]s
advertise: %[2]s
data_dir: data
certs_dir: certs
ports: {signal: ` + signalPort + `, ice_tcp: 19881, media_udp: 19882, link: 19883, cluster: 19884, gossip: 19946}
admin: %[2]s:` + adminPort + `
seeds: [%[3]s]
gossip_keys: [MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=]
bootstrap_expect: 3
drain_s: 8
keys: {` + apiKey + `: ` + apiSecret + `}
room: {loudest: 0}
webhook: {urls: ["%[4]s"], api_key: ` + apiKey + `}
sip: {port: %[5]d, media_ports: 19100-19199}
`

// release is a maille binary and the environment variables that only it understands.
type release struct {
	name, binary string
	env          []string
}

func (r release) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, r.binary, args...)
	cmd.Env = append(os.Environ(), r.env...)
	return cmd
}

// node is a maille process and its directory, which outlives it.
type node struct {
	t             *testing.T
	name, ip, dir string
	release       release
	cmd           *exec.Cmd
	process       *integration.Process // nil while the node is stopped
}

// clusters gives each cluster of this process its own addresses.
var clusters atomic.Int32

// newNodes creates the certificates and configuration files of three nodes.
func newNodes(t *testing.T, r release, webhookURL string) []*node {
	dir := t.TempDir()
	ca := filepath.Join(dir, "ca")
	run(t, r, "cert", "ca", "--cluster", "maille", "--dir", ca)
	var nodes []*node
	var seeds []string
	network := fmt.Sprintf("127.%d.%d", 77+clusters.Add(1)%128, os.Getpid()%256) // the PID keeps concurrent runs apart
	for i, name := range []string{"paris", "lyon", "brest"} {
		n := &node{t: t, name: name, ip: fmt.Sprintf("%s.%d", network, i+1), dir: filepath.Join(dir, name)}
		nodes, seeds = append(nodes, n), append(seeds, n.ip+":19946")
	}
	for i, n := range nodes {
		run(t, r, "cert", "node", "--ca", ca, "--name", n.name, "--region", n.name, "--dir", filepath.Join(n.dir, "certs"))
		others := strings.Join(slices.Delete(slices.Clone(seeds), i, i+1), ", ")
		must(t, os.WriteFile(n.configPath(), fmt.Appendf(nil, configFile, n.name, n.ip, others, webhookURL, sipPort), 0o600))
	}
	return nodes
}

func (n *node) String() string     { return fmt.Sprintf("%s (%s)", n.name, n.release.name) }
func (n *node) configPath() string { return filepath.Join(n.dir, "node.yaml") }
func (n *node) signalAddr() string { return net.JoinHostPort(n.ip, signalPort) }

func (n *node) start(r release) {
	n.t.Helper()
	n.release = r
	n.cmd = r.command(context.Background(), "serve", "-c", n.configPath())
	n.process = integration.StartProcess(n.t, n.cmd)
}

// kill does not wait for the process to exit.
func (n *node) kill() {
	must(n.t, n.cmd.Process.Kill())
	n.process = nil
}

func stop(t *testing.T, nodes ...*node) {
	t.Helper()
	var processes []*integration.Process
	for _, n := range nodes {
		processes, n.process = append(processes, n.process), nil
	}
	integration.StopProcesses(t, processes...)
}

// admin runs a command of the node's own release against it.
func (n *node) admin(out proto.Message, args ...string) error {
	cmd := n.release.command(n.t.Context(), append(args, "--json", "--admin", net.JoinHostPort(n.ip, adminPort))...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	b, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("maille %s on %v: %w: %s", strings.Join(args, " "), n, err, &stderr)
	}
	return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(b, out)
}

// restartSafe returns an error unless the node sees the whole cluster and reports "restart: safe".
func (n *node) restartSafe() error {
	s := new(adminpb.StatusResponse)
	if err := n.admin(s, "status"); err != nil {
		return err
	}
	links := slices.DeleteFunc(s.Links, func(l *adminpb.LinkStatus) bool { return !l.Up })
	if s.Leader == "" || len(links) != 2 || s.RestartRisk != "" {
		return fmt.Errorf("%v has leader %q and %d links: %s", n, s.Leader, len(links), s.RestartRisk)
	}
	return nil
}

// call invokes a method of the server API.
func (n *node) call(method string, request, response proto.Message) error {
	body, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	grants := &auth.Grants{Room: roomName, RoomAdmin: true, RoomRecord: true, SIPAdmin: true}
	status, body, err := n.request(http.MethodPost, signalPort, "/twirp/livekit."+method, mint(apiKey, apiSecret, &auth.Claims{Video: grants}), body)
	if err != nil || status != http.StatusOK {
		return fmt.Errorf("%s on %v: %w", method, n, cmp.Or(err, fmt.Errorf("HTTP %d: %s", status, body)))
	}
	return proto.Unmarshal(body, response)
}

func (n *node) request(method, port, path, token string, body []byte) (status int, response []byte, err error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), stepTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "http://"+net.JoinHostPort(n.ip, port)+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Content-Type", "application/protobuf")
	r.Header.Set("Authorization", "Bearer "+token)
	r.Close = true // a pooled connection would not survive the node's restart
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer res.Body.Close()
	response, err = io.ReadAll(res.Body)
	return res.StatusCode, response, err
}

func mint(key, secret string, claims *auth.Claims) string {
	token, err := auth.Mint(key, secret, claims, time.Hour)
	if err != nil {
		panic(err)
	}
	return token
}

func run(t *testing.T, r release, args ...string) {
	t.Helper()
	if b, err := r.command(t.Context(), args...).CombinedOutput(); err != nil {
		t.Fatalf("maille %s: %v\n%s", strings.Join(args, " "), err, b)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually polls until check succeeds, and fails the test with its last error after stepTimeout.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	for deadline := time.Now().Add(stepTimeout); ; time.Sleep(pollInterval) {
		if err := check(); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", stepTimeout, err)
		}
	}
}
