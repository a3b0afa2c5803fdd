package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"maille/node/config"
	"maille/node/standalone"
	adminpb "maille/proto/admin"
)

// servers runs nodes that are configured through the environment, each with its own ports and directory.
type servers struct {
	t     *testing.T
	ports []int
}

type server struct {
	*process
	dir           string
	environ, args []string
}

func newServers(t *testing.T, n int) *servers {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Helper()
	return &servers{t: t, ports: freePorts(t, 5*n+1)}
}

func (all *servers) add(name string) *server {
	p, dir := all.ports, all.t.TempDir()
	all.ports = p[5:]
	return &server{
		process: &process{name: name, admin: fmt.Sprintf("127.0.0.1:%d", p[0]), url: fmt.Sprintf("ws://127.0.0.1:%d", p[1])},
		dir:     dir,
		args: strings.Fields(fmt.Sprintf("--bind 127.0.0.1 --data-dir %s/data --admin 127.0.0.1:%d --ports-signal %d --ports-ice-tcp %d --ports-media-udp %[4]d "+
			"--ports-link %d --ports-cluster %[5]d --ports-gossip %d", dir, p[0], p[1], p[2], p[3], p[4])),
	}
}

// run starts a command that runs until it is stopped or the test ends.
func (all *servers) run(s *server, command ...string) {
	t := all.t
	t.Helper()
	cmd, log := maille(t.Context(), append(command, s.args...)...), new(safeBuffer)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Cancel = append(cmd.Env, s.environ...), s.dir, log, log, func() error { return cmd.Process.Kill() }
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.cmd, s.log = cmd, log
	t.Cleanup(func() {
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("--- %s\n%s", s.name, log)
		}
	})
}

func (s *server) stop() {
	_ = s.cmd.Process.Signal(syscall.SIGTERM)
	_ = s.cmd.Wait()
}

// await waits until the node has a leader and its status satisfies ok.
func (all *servers) await(s *server, what string, ok func(*adminpb.StatusResponse) bool) (got *adminpb.StatusResponse) {
	all.t.Helper()
	poll(all.t, s.name+": "+what, func() bool {
		got = statusOf(s.process)
		return got != nil && got.Quorum && got.Leader != "" && ok(got)
	})
	return got
}

func (s *server) output(t *testing.T, line string) string {
	t.Helper()
	return output(t, append(strings.Fields(line), "--admin", s.admin)...)
}

// The service of the Compose file for one server needs only KEYS. It keeps its identity, rooms and keys across a restart,
// enrols a second node during a meeting, and gives up its CA key. bench/integration tests the slow parts of growth.
func TestOneServer(t *testing.T) {
	t.Parallel()
	all := newServers(t, 2)
	service, paris := readCompose(t, "one-server.yaml").Services["maille"], all.add("paris")
	if !slices.Equal(service.Volumes, []string{"data:" + config.Default().DataDir}) {
		t.Errorf("data_dir is not on a volume: %v", service.Volumes)
	}
	for name, value := range service.Environment {
		value = regexp.MustCompile(`\$\{KEYS:[^}]*}`).ReplaceAllString(value, processKey+": "+processSecret)
		value = regexp.MustCompile(`\$\{\w+:-}`).ReplaceAllString(value, "")
		paris.environ = append(paris.environ, name+"="+strings.Replace(value, config.Default().DataDir, paris.dir, 1))
	}
	paris.environ = append(paris.environ, "MAILLE_ROOM_DEPARTURE_TIMEOUT_S=3600")
	offline := func(dir, line string) {
		t.Helper()
		cmd := maille(t.Context(), strings.Fields(line)...)
		cmd.Env = append(append(cmd.Env, paris.environ...), "MAILLE_DATA_DIR="+dir)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "is now the only voter") {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}

	all.run(paris, service.Command...)
	first := all.await(paris, "a cluster", func(*adminpb.StatusResponse) bool { return true })
	const announcement = "starts a new cluster of its own"
	if !strings.Contains(paris.log.String(), announcement) {
		t.Error("the new cluster is not announced")
	}
	c, err := join(t.Context(), t, paris.url, "standup", "ann")
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	snapshot := filepath.Join(paris.dir, "snapshot")
	for _, line := range []string{"keys add APIsecond", "keys rotate gossip", "keys rotate certificates", "cluster snapshot save " + snapshot} {
		paris.output(t, line)
	}
	paris.stop()
	offline(paris.dir+"/data", "cluster recover --yes")
	empty := config.Config{DataDir: t.TempDir()}
	if offline(empty.DataDir, "cluster snapshot restore --yes "+snapshot); !standalone.Exists(empty) {
		t.Error("a snapshot was restored without an identity, so the node would not start")
	}
	all.run(paris, service.Command...)
	again := all.await(paris, "the room", func(s *adminpb.StatusResponse) bool { return len(s.Rooms) == 1 })
	if again.Self != first.Self || strings.Contains(paris.log.String(), announcement) || !strings.Contains(paris.output(t, "keys list"), "APIsecond") {
		t.Errorf("%s restarted as %s, or lost a key", first.Self, again.Self)
	}

	ann, err := join(t.Context(), t, paris.url, "standup", "ann")
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	// With another port layout, lyon cannot guess where to ask for the rotated gossip key: enrolment must provide it.
	slices.Reverse(all.ports[:5])
	lyon, issuer := all.add("lyon-1"), &server{process: &process{name: "issuer"}, dir: t.TempDir()}
	all.run(issuer, "node", "token", lyon.name, "--admin", paris.admin, "--listen", fmt.Sprintf("127.0.0.1:%d", all.ports[0]))
	poll(t, "the command", func() bool { return joinCommand(issuer.log, lyon.name) != "" })
	lyon.environ = []string{config.JoinEnv + "=" + joinCommand(issuer.log, lyon.name)}
	all.run(lyon, "node", "join", "--serve", "--dir", lyon.dir)
	all.await(lyon, "the mesh", func(s *adminpb.StatusResponse) bool { return linksUp(s) == 1 && len(s.Rooms) == 1 })

	const problem = "holds the CA key"
	if out := lyon.output(t, "status"); !strings.Contains(out, problem) {
		t.Errorf("before the export:\n%s", out)
	}
	ca := filepath.Join(issuer.dir, "ca")
	paris.output(t, "cert export "+ca)
	if out := lyon.output(t, "status"); strings.Contains(out, problem) {
		t.Errorf("after the export:\n%s", out)
	}
	lyon.output(t, "keys rotate certificates --ca "+ca)
	if err := ann.Err(); err != nil {
		t.Errorf("the meeting was interrupted: %v", err)
	}
}
