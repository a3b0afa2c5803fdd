package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"maille/node/config"
	adminpb "maille/proto/admin"
)

// servers runs nodes that are configured through the environment, each with its own ports and directory.
type servers struct {
	t     *testing.T
	ctx   context.Context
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
	return &servers{t: t, ctx: t.Context(), ports: freePorts(t, 5*n+1)}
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
	cmd, log := maille(all.ctx, append(command, s.args...)...), new(safeBuffer)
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

func (s *server) stop(signal syscall.Signal) {
	_ = s.cmd.Process.Signal(signal)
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

func hasRoom(s *adminpb.StatusResponse) bool { return len(s.Rooms) == 1 }

// The service of the Compose file for one server needs only KEYS. It keeps its identity, rooms and keys across a restart
// and a recovery, and its snapshot can be restored on an empty disk.
func TestOneServer(t *testing.T) {
	all := newServers(t, 1)
	service, s := readCompose(t, "one-server.yaml").Services["maille"], all.add("server")
	if !slices.Equal(service.Volumes, []string{"data:" + config.Default().DataDir}) {
		t.Errorf("data_dir is not on a volume: %v", service.Volumes)
	}
	for name, value := range service.Environment {
		value = regexp.MustCompile(`\$\{KEYS:[^}]*}`).ReplaceAllString(value, processKey+": "+processSecret)
		value = regexp.MustCompile(`\$\{\w+:-}`).ReplaceAllString(value, "")
		s.environ = append(s.environ, name+"="+strings.Replace(value, config.Default().DataDir, s.dir, 1))
	}
	s.environ = append(s.environ, "MAILLE_ROOM_DEPARTURE_TIMEOUT_S=3600", "MAILLE_DATA_DIR="+s.dir+"/data")
	offline := func(args ...string) {
		t.Helper()
		cmd := maille(t.Context(), args...)
		cmd.Env = append(cmd.Env, s.environ...)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "is now the only voter") {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}

	all.run(s, service.Command...)
	first := all.await(s, "a cluster", func(*adminpb.StatusResponse) bool { return true })
	const announcement = "starts a new cluster of its own"
	if !strings.Contains(s.log.String(), announcement) {
		t.Error("the new cluster is not announced")
	}
	c, err := join(t.Context(), t, s.url, "standup", "ann")
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	snapshot := filepath.Join(s.dir, "snapshot")
	for _, line := range []string{"keys add APIsecond", "keys rotate gossip", "keys rotate certificates", "cluster snapshot save " + snapshot} {
		s.output(t, line)
	}
	for _, whileStopped := range []func(){
		func() {},
		func() { offline("cluster", "recover", "--yes") },
		func() {
			if err := os.RemoveAll(s.dir + "/data"); err != nil {
				t.Fatal(err)
			}
			offline("cluster", "snapshot", "restore", snapshot, "--yes")
		},
	} {
		s.stop(syscall.SIGTERM)
		whileStopped()
		all.run(s, service.Command...)
		again := all.await(s, "the room", hasRoom)
		if again.Self != first.Self || strings.Contains(s.log.String(), announcement) {
			t.Errorf("%s restarted as %s", first.Self, again.Self)
		}
		poll(t, "the added key", func() bool { return strings.Contains(s.output(t, "keys list"), "APIsecond") })
	}
}

// One server grows to three regions during a meeting. It then gives up the CA key, loses its Raft store, and is lost.
func TestOneServerGrows(t *testing.T) {
	all := newServers(t, 3)
	paris := all.add("paris-1")
	paris.environ = []string{"MAILLE_KEYS=" + processKey + ": " + processSecret, "MAILLE_NAME=paris-1", "MAILLE_REGION=paris", "MAILLE_ROOM_DEPARTURE_TIMEOUT_S=3600"}
	all.run(paris, "serve")
	all.await(paris, "a cluster", func(*adminpb.StatusResponse) bool { return true })
	ann, err := join(t.Context(), t, paris.url, "standup", "ann")
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	audio, err := ann.PublishAudio(t.Context(), 20)
	if err != nil {
		t.Fatal(err)
	}
	paris.output(t, "keys rotate gossip")

	lyon, marseille := all.add("lyon-1"), all.add("marseille-1")
	issuer := &server{process: &process{name: "issuer"}, dir: t.TempDir()}
	all.run(issuer, "node", "token", lyon.name, marseille.name, "--admin", paris.admin, "--listen", fmt.Sprintf("127.0.0.1:%d", all.ports[0]))
	for _, s := range []*server{lyon, marseille} {
		poll(t, "the command", func() bool { return joinCommand(issuer.log, s.name) != "" })
		s.environ = []string{config.JoinEnv + "=" + joinCommand(issuer.log, s.name)}
		all.run(s, "node", "join", "--serve", "--dir", s.dir)
	}
	threeVoters := func(s *adminpb.StatusResponse) bool {
		return len(s.Nodes) == 3 && s.RestartRisk == "" && linksUp(s) == 2
	}
	all.await(lyon, "three voters", threeVoters)
	bob, err := join(t.Context(), t, marseille.url, "standup", "bob")
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close()
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	if err := bob.WaitPackets(ctx, audio.Info.Sid, 5); err != nil || ann.Err() != nil {
		t.Fatalf("bob: %v; ann: %v", err, ann.Err())
	}
	ann.Close()
	bob.Close()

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

	// The others do not look for a node that left cleanly, so paris-1 must find them. Without its store, it would
	// bootstrap if it were allowed to.
	paris.stop(syscall.SIGTERM)
	if err := os.Remove(paris.dir + "/data/raft.db"); err != nil {
		t.Fatal(err)
	}
	all.run(paris, "serve")
	all.await(paris, "the same cluster", func(s *adminpb.StatusResponse) bool { return len(s.Nodes) == 3 && hasRoom(s) })
	if strings.Contains(paris.log.String(), `"starting a cluster"`) {
		t.Error("paris-1 bootstrapped a second cluster")
	}

	// lyon-1 has paris-1 as its only seed.
	paris.stop(syscall.SIGKILL)
	lyon.stop(syscall.SIGKILL)
	all.run(lyon, "node", "join", "--serve", "--dir", lyon.dir)
	all.await(lyon, "the room without paris-1", hasRoom)
}
