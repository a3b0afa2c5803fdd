package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
)

// savedState writes a snapshot with one room, and the configuration of a node that has no store.
func savedState(t *testing.T) (dir, conf, saved string) {
	t.Helper()
	dir = t.TempDir()
	conf, saved = filepath.Join(dir, "paris.yaml"), filepath.Join(dir, "saved")
	s, _ := state.Apply(state.New(), &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: "standup", Sid: "RM_1"}}})
	for name, content := range map[string]string{conf: fmt.Sprintf("name: paris\ndata_dir: %s/data\n", dir), saved: string(s.Encode())} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir, conf, saved
}

func TestSnapshotDescriptionCountsMeetings(t *testing.T) {
	expires := time.Now().Add(time.Hour)
	shard, err := proto.Marshal(&meetpb.Shard{Meetings: []*meetpb.Meeting{{ExpiresS: expires.Unix()}, {ExpiresS: expires.Unix()}}})
	if err != nil {
		t.Fatal(err)
	}
	s := state.New().WithEntries([]*meshpb.Entry{{Key: "meet/shard/52", Value: shard, ExpiresMs: expires.UnixMilli()}})
	if got := describeSnapshot(s); got != "2 meetings and 0 open rooms" {
		t.Error(got)
	}
}

// The output of every command, including errors, suggests the next command to run.
func TestClusterCommands(t *testing.T) {
	dir, conf, saved := savedState(t)
	bad := filepath.Join(dir, "bad")
	if err := os.WriteFile(bad, []byte("no state"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		line string
		fail bool
		want string
	}{
		{"cluster recover", true, "maille cluster recover -c node.yaml"},
		{"cluster recover -c " + conf, true, "maille cluster snapshot restore -c " + conf + " FILE"},
		{"cluster snapshot restore", true, "maille cluster snapshot restore -c node.yaml"},
		{"cluster snapshot restore " + saved, true, "maille cluster snapshot restore -c node.yaml"},
		{"cluster snapshot restore -c " + conf + " /nowhere", true, "maille cluster snapshot save FILE"},
		{"cluster snapshot restore -c " + conf + " " + bad, true, "maille cluster snapshot save"},
		{"cluster snapshot save", true, "maille cluster snapshot save cluster.snapshot"},
		{"cluster snapshot save --admin 127.0.0.1:1 " + dir + "/x", true, "--admin HOST:PORT"},
		{"cluster snapshot restore -c " + conf + " " + saved, false, saved + " --yes"},
		{"cluster recover -c " + conf, true, "no store"}, // the dry run changed nothing
		{"cluster snapshot restore --yes -c " + conf + " " + saved, false, "maille serve -c " + conf},
		{"cluster recover -c " + conf, false, "maille cluster recover -c " + conf + " --yes"},
		{"cluster recover --yes -c " + conf, false, "all 1 rooms"},
		{"cluster recover -c " + conf, false, "Voters: paris\n"},
	} {
		out, err := run(strings.Fields(step.line)...)
		if err != nil {
			out = err.Error()
		}
		if (err != nil) != step.fail || !strings.Contains(out, step.want) {
			t.Errorf("maille %s: %s\nwant it to say %q, failed: %v", step.line, out, step.want, step.fail)
		}
	}
}

// Two of three nodes lose their disks. The commands from docs/operate.md recover the cluster, and its room survives.
func TestTwoOfThreeDisksLost(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*stepTimeout)
	all := serveThree(ctx, t)
	defer func() {
		cancel()
		for _, p := range all {
			_ = p.cmd.Wait()
			if t.Failed() {
				t.Logf("--- %s\n%s", p.name, p.log)
			}
		}
	}()
	rooms := func(p *process) (names []string) {
		if s := statusOf(p); s != nil && s.Leader != "" && len(s.Nodes) == 3 {
			for _, r := range s.Rooms {
				names = append(names, r.Name)
			}
		}
		return names
	}
	poll(t, "a leader", func() bool { s := statusOf(all[0]); return s != nil && s.Leader != "" && linksUp(s) == 2 })
	ann, err := join(ctx, t, all[0].url, "standup", "ann")
	if err != nil {
		t.Fatal(err)
	}
	ann.Close()
	survivor := all[2]
	poll(t, "the room", func() bool { return len(rooms(survivor)) == 1 })
	saved := filepath.Join(t.TempDir(), "saved")
	if out := output(t, "cluster", "snapshot", "save", "--admin", survivor.admin, saved); !strings.Contains(out, "saved 1 open room in") {
		t.Error(out)
	}
	if out, err := maille(ctx, "cluster", "recover", "--yes", "-c", survivor.file).CombinedOutput(); err == nil || !strings.Contains(string(out), "stop it first") {
		t.Errorf("recover a running node: %s", out)
	}
	if err := survivor.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = survivor.cmd.Wait()
	for _, p := range all {
		if p != survivor {
			if err := p.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = p.cmd.Wait()
			if err := os.RemoveAll(filepath.Join(filepath.Dir(p.file), "data")); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, p := range all {
		p.start(ctx, t)
	}
	for _, p := range all {
		poll(t, "the advice of "+p.name, func() bool {
			out, _ := maille(ctx, "status", "--admin", p.admin).CombinedOutput()
			text := string(out)
			return strings.Contains(text, "2 of 3 voters have lost their data") &&
				strings.Contains(text, "maille cluster recover") && !strings.Contains(text, "missing voters")
		})
	}
	for _, p := range all {
		if err := p.cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = p.cmd.Wait()
	}
	output(t, "cluster", "recover", "--yes", "-c", survivor.file)
	for _, p := range []*process{survivor, all[0], all[1]} {
		p.start(ctx, t)
	}
	for _, p := range all {
		poll(t, "the room on "+p.name, func() bool { return len(rooms(p)) == 1 })
	}
	if c, err := join(ctx, t, all[0].url, "another", "ann"); err != nil {
		t.Error(err)
	} else {
		c.Close()
	}
}
