package switchover

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"maille/bench/integration"
	"maille/node/auth"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

const (
	apiKey    = "switchover"
	apiSecret = "a-secret-of-this-namespace-alone-0123456789"

	liveKitAddr = "127.0.0.1:7980"

	// stepTimeout limits each wait. It only catches a hang, so it allows for a busy machine.
	stepTimeout  = 45 * time.Second
	pollInterval = 100 * time.Millisecond
)

// Both sides close an empty room after 2 s instead of 20, so that a reused name sometimes finds its earlier room still
// open, and sometimes closed.
const (
	liveKitConfig = `port: 7980
bind_addresses: [127.0.0.1]
keys: {` + apiKey + `: ` + apiSecret + `}
logging: {level: error}
room: {departure_timeout: 2}
rtc: {node_ip: 127.0.0.1, udp_port: 7982, tcp_port: 7981, enable_loopback_candidate: true, stun_servers: ['127.0.0.1:7982']}
`
	nodeConfig = `name: %[1]s
region: %[1]s
bind: %[2]s
advertise: %[2]s
admin: %[2]s:6789
data_dir: data
certs_dir: certs
seeds: [%[3]s]
gossip_keys: [MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=]
bootstrap_expect: 3
keys: {` + apiKey + `: ` + apiSecret + `}
log_level: warn
capacity: {overload: serve}
room: {departure_timeout_s: 2}
cutover: {url: "http://` + liveKitAddr + `"}
`
)

func startLiveKit(t *testing.T) {
	integration.StartProcess(t, exec.Command(*liveKitBinary, "--config-body", liveKitConfig))
	must(t, eventually(t.Context(), func() error {
		_, err := listRooms(t.Context(), liveKitAddr)
		return err
	}))
}

// node is a maille process and its directory, which outlives it.
type node struct {
	name, ip, dir string
	admin         meshrpc.AdminClient
	cmd           *exec.Cmd
}

// newNodes creates the certificates and configuration files of three nodes.
func newNodes(t *testing.T) (nodes []*node) {
	dir := t.TempDir()
	ca := filepath.Join(dir, "ca")
	run(t, "cert", "ca", "--cluster", "maille", "--dir", ca)
	ips := []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"}
	for i, name := range []string{"paris", "lyon", "brest"} {
		n := &node{name: name, ip: ips[i], dir: filepath.Join(dir, name)}
		run(t, "cert", "node", "--ca", ca, "--name", name, "--region", name, "--dir", filepath.Join(n.dir, "certs"))
		seeds := strings.Join(slices.Delete(slices.Clone(ips), i, i+1), ":7946, ") + ":7946"
		must(t, os.WriteFile(n.configPath(), fmt.Appendf(nil, nodeConfig, name, n.ip, seeds), 0o600))
		conn, err := grpc.NewClient("passthrough:///"+n.adminAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
			grpc.WithAuthority("localhost"), grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pollInterval, MaxDelay: pollInterval}, MinConnectTimeout: stepTimeout}))
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		n.admin = meshrpc.NewAdminClient(conn)
		nodes = append(nodes, n)
	}
	return nodes
}

func (n *node) configPath() string { return filepath.Join(n.dir, "node.yaml") }
func (n *node) signalAddr() string { return n.ip + ":7880" }
func (n *node) adminAddr() string  { return n.ip + ":6789" }

func (n *node) start(t *testing.T) {
	n.cmd = exec.Command(*mailleBinary, "serve", "-c", n.configPath())
	integration.StartProcess(t, n.cmd)
}

// awaitCluster waits until the node sees a healthy cluster of three, and returns the leader's name.
func (n *node) awaitCluster(t *testing.T) (leader string) {
	must(t, eventually(t.Context(), func() error {
		s, err := n.admin.Status(t.Context(), new(adminpb.StatusRequest))
		if err != nil {
			return err
		}
		links := slices.DeleteFunc(s.Links, func(l *adminpb.LinkStatus) bool { return !l.Up })
		if leader = s.Leader; leader == "" || len(links) < 2 || s.RestartRisk != "" {
			return fmt.Errorf("%s has leader %q and %d links: %s", n.name, leader, len(links), s.RestartRisk)
		}
		return nil
	}))
	return leader
}

// run runs a maille command, and returns its standard output.
func run(t *testing.T, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), *mailleBinary, args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("maille %s: %v\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return out
}

// call invokes a method of RoomService on a node or on LiveKit's server.
func call(ctx context.Context, addr, method, room string, request, response proto.Message) error {
	body, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+"/twirp/livekit.RoomService/"+method, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/protobuf")
	r.Header.Set("Authorization", "Bearer "+mint("", &auth.Grants{Room: room, RoomAdmin: true, RoomCreate: true, RoomList: true}))
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(res.Body); err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s on %s: HTTP %d: %s", method, addr, res.StatusCode, body)
	}
	return proto.Unmarshal(body, response)
}

func mint(identity string, grants *auth.Grants) string {
	token, err := auth.Mint(apiKey, apiSecret, &auth.Claims{Identity: identity, Video: grants}, time.Hour)
	if err != nil {
		panic(err)
	}
	return token
}

// eventually polls until check succeeds, and returns its last error after stepTimeout.
func eventually(ctx context.Context, check func() error) error {
	for deadline := time.Now().Add(stepTimeout); ; time.Sleep(pollInterval) {
		if err := check(); err == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
