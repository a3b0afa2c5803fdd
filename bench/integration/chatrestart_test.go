package integration

import (
	"bytes"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node/config"
)

var chatSeeds = flag.Uint64("chat-seeds", 3, "number of seeds for TestChatUnderRandomFaults")

const (
	// chatMarker is in each message of these tests, and nowhere else.
	chatMarker = "~confidential~"
	// chatErasure is two sweeps of the chat.
	chatErasure = 65 * time.Second
)

// chatDirs are in the data directory.
var chatDirs = []string{"chat", "attachments"}

// keptChat is a meeting with what its chat must contain.
type keptChat struct {
	c            *Cluster
	host         *visitor
	guests       []*visitor
	history      map[*visitor][]string
	files        []attachment
	deletedFiles []attachment
	deletedTexts []string
	count        int
}

func startChat(t *testing.T, seed uint64, nodes ...string) (*keptChat, func(node string) *visitor) {
	c := StartWith(t, seed, 10*time.Millisecond, func(cfg *config.Config) {
		cfg.Meetings.Enabled, cfg.Meetings.ChatFileMB = true, 1
	}, nodes...)
	m := c.createMeeting(nodes[0], "link")
	k := &keptChat{c: c, host: c.visit(nodes[0], "Host", m.HostLink).entersByPage("host")}
	k.history = map[*visitor][]string{k.host: nil}
	return k, func(node string) *visitor {
		v := c.visit(node, fmt.Sprint("Guest ", len(k.guests)), m.GuestLink).entersByPage("guest")
		k.guests, k.history[v] = append(k.guests, v), nil
		return v
	}
}

// say writes a message, and attaches a file of two blocks.
func (k *keptChat) say() {
	k.count++
	id := fmt.Sprintf("m%03d", k.count)
	k.host.chat(id, chatMarker+id)
	for v := range k.history {
		k.history[v] = append(k.history[v], chatMarker+id)
	}
	k.files = append(k.files, k.host.attach(40_000+k.count))
}

// retract deletes the oldest message and its file.
func (k *keptChat) retract() {
	text := k.history[k.host][0]
	k.host.act("chat/delete", object{"identity": k.sender(text), "id": strings.TrimPrefix(text, chatMarker)})
	k.host.expect("", "DELETE "+k.files[0].route, nil)
	for v := range k.history {
		k.history[v] = slices.DeleteFunc(k.history[v], func(other string) bool { return other == text })
	}
	k.deletedTexts, k.deletedFiles, k.files = append(k.deletedTexts, text), append(k.deletedFiles, k.files[0]), k.files[1:]
}

func (k *keptChat) sender(text string) string {
	for _, m := range read[struct {
		Messages []struct{ Text, Identity string }
	}](k.host, "chat").Messages {
		if m.Text == text {
			return m.Identity
		}
	}
	k.c.t.Fatalf("the history lacks %s", text)
	return ""
}

// reload has everyone enter again on a node.
func (k *keptChat) reload(node string) {
	for _, v := range append([]*visitor{k.host}, k.guests...) {
		_ = v.Close()
		v.node, v.http.Transport = node, k.c.httpTransport(node)
		v.entersByPage(map[bool]string{true: "host", false: "guest"}[v == k.host])
	}
}

// verify retries as the page does.
func (k *keptChat) verify(when string) {
	k.c.t.Helper()
	for v, want := range k.history {
		reply := v.request("GET", "chat", nil)
		for try := 0; reply.Code == "unavailable" && try < 11; try++ {
			time.Sleep(time.Second)
			reply = v.request("GET", "chat", nil)
		}
		var got []string
		for _, m := range reply.Messages {
			got = append(got, m.Text)
		}
		if !slices.Equal(got, want) {
			k.c.t.Errorf("%s, %s reads %q on %s (error %q), want %q", when, v.name, got, v.node, reply.Code, want)
		}
	}
	for _, a := range k.deletedFiles {
		if code, _ := k.host.transfer("GET", a.route+"?offset=0&length=1", nil); code != "attachment_gone" && code != "unavailable" {
			k.c.t.Errorf("%s, a deleted file gives the error %q on %s", when, code, k.host.node)
		}
	}
	for _, a := range k.files {
		k.host.downloads("", a)
	}
}

// searchDisks fails if any file in a data directory contains one of the texts or a part of one of the attachments.
func (k *keptChat) searchDisks(when string, texts []string, files []attachment) {
	k.c.t.Helper()
	var needles [][]byte
	for _, text := range texts {
		needles = append(needles, []byte(text))
	}
	for _, a := range files {
		needles = append(needles, a.content[:32], a.content[len(a.content)-32:])
	}
	for name, m := range k.c.Nodes {
		disk := os.DirFS(m.options.Config.DataDir)
		_ = fs.WalkDir(disk, ".", func(path string, _ fs.DirEntry, _ error) error {
			data, _ := fs.ReadFile(disk, path) // fails for a directory
			if slices.ContainsFunc(needles, func(needle []byte) bool { return bytes.Contains(data, needle) }) {
				k.c.t.Errorf("%s, %s has it in %s", when, name, path)
			}
			return nil
		})
	}
}

func (k *keptChat) expectNothingOnDisks() {
	k.c.t.Helper()
	k.searchDisks("after the meeting", []string{chatMarker}, slices.Concat(k.files, k.deletedFiles))
	for name := range k.c.Nodes {
		if files := k.c.chatFiles(name); len(files) > 0 {
			k.c.t.Errorf("after the meeting, %s has %q", name, files)
		}
	}
}

// chatFiles returns the files in a node's chatDirs, and the directories of meetings and attachments.
func (c *Cluster) chatFiles(node string) (paths []string) {
	for _, pattern := range []string{"chat/*", "attachments/*/*"} {
		found, err := fs.Glob(os.DirFS(c.Nodes[node].options.Config.DataDir), pattern)
		check(c.t, err)
		paths = append(paths, found...)
	}
	return paths
}

// loseChat empties the chatDirs of a node that is not running.
func (c *Cluster) loseChat(node string) {
	for _, dir := range chatDirs {
		check(c.t, os.RemoveAll(filepath.Join(c.Nodes[node].options.Config.DataDir, dir)))
	}
}

// killKeepingChat crashes nodes together, and undoes what closing them then writes to their chatDirs.
func (c *Cluster) killKeepingChat(nodes ...string) {
	synctest.Wait()
	saved := c.t.TempDir()
	for _, node := range nodes {
		for _, dir := range chatDirs {
			from := filepath.Join(c.Nodes[node].options.Config.DataDir, dir)
			check(c.t, os.MkdirAll(from, 0o700))
			check(c.t, os.CopyFS(filepath.Join(saved, node, dir), os.DirFS(from)))
		}
		c.Crash(node)
	}
	for _, node := range nodes {
		c.Stop(c.Nodes[node])
		c.loseChat(node)
		check(c.t, os.CopyFS(c.Nodes[node].options.Config.DataDir, os.DirFS(filepath.Join(saved, node))))
	}
}

// revive starts nodes that were stopped or killed, and waits for the cluster unless others are still down.
func (c *Cluster) revive(nodes ...string) {
	for _, node := range nodes {
		if c.Nodes[node].killed.Swap(false) {
			c.Net.Revive("node-" + node)
		}
		c.Restart(c.Nodes[node])
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(c.Nodes)), func(m *Member) bool { return m.Node == nil }) {
		c.ready(len(c.Nodes))
	}
}

func TestChatOutlastsARestartOfAllNodes(t *testing.T) {
	stop := func(c *Cluster, nodes ...string) { c.Stop(c.Nodes[nodes[0]]) }
	for _, tt := range []struct {
		name  string
		nodes []string
		end   func(*Cluster, ...string)
	}{
		{"a single server stops", []string{"paris"}, stop},
		{"a single server is killed", []string{"paris"}, (*Cluster).killKeepingChat},
		{"three nodes are killed", []string{"paris", "lyon", "brest"}, (*Cluster).killKeepingChat},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if len(tt.nodes) > 1 {
				fasttest.OnlyIfFull(t)
			}
			synctest.Test(t, func(t *testing.T) {
				k, invite := startChat(t, 13401, tt.nodes...)
				k.say()
				k.say()
				invite(tt.nodes[len(tt.nodes)-1]) // who may not read the first two
				k.say()
				k.retract()
				k.verify("before the restart")
				k.searchDisks("after a deletion", k.deletedTexts, k.deletedFiles)
				for range 2 {
					tt.end(k.c, tt.nodes...)
					k.c.revive(tt.nodes...)
					k.reload("paris")
					invite("paris")
					k.verify("after the restart")
					k.say()
				}
				k.host.act("end", nil)
				time.Sleep(attachmentExpiry)
				k.expectNothingOnDisks()
			})
		})
	}
}

func TestChatOutlastsARollingRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon", "brest"}
		k, invite := startChat(t, 13402, nodes...)
		k.say()
		invite("lyon")
		k.say()
		for i, node := range nodes {
			k.reload(nodes[(i+1)%3])
			k.c.Stop(k.c.Nodes[node])
			k.c.revive(node)
		}
		k.reload("brest")
		k.verify("after the restarts")
	})
}

// No participant downloads the files meanwhile, which would make further copies.
func TestChatOutlastsTheLossOfEachDiskInTurn(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon", "brest"}
		k, _ := startChat(t, 13403, nodes...)
		k.say()
		k.say()
		for i, node := range nodes {
			k.reload(nodes[(i+1)%3])
			k.c.killKeepingChat(node)
			k.c.loseChat(node)
			k.c.revive(node)
			time.Sleep(attachmentRepair)
		}
		k.c.killKeepingChat(nodes...)
		k.c.revive(nodes...)
		k.reload("paris")
		k.verify("after the losses")
	})
}

// Paris misses a deletion. The mark of it outlasts a full history, and a restart of the others.
func TestDeletedChatDoesNotReturnWithANode(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		k, _ := startChat(t, 13404, "paris", "lyon", "brest")
		k.say()
		k.reload("lyon")
		k.c.killKeepingChat("paris")
		time.Sleep(5 * time.Second)
		k.retract()
		for i := range 14 { // 13 fit, and leave space for the deleted one
			text := fmt.Sprintf("%5000d", i)
			k.host.chat(fmt.Sprint(i), text)
			k.history[k.host] = append(k.history[k.host], text)
		}
		k.history[k.host] = k.history[k.host][1:]
		k.c.killKeepingChat("lyon", "brest")
		k.c.revive("paris")
		time.Sleep(12 * time.Second)
		k.host.node, k.host.http.Transport = "paris", k.c.httpTransport("paris")
		if code, _ := k.host.transfer("GET", k.deletedFiles[0].route+"?offset=0&length=1", nil); code != "unavailable" {
			t.Errorf("a node that is alone after its restart answers with the error %q", code)
		}
		k.c.revive("lyon", "brest")
		k.reload("paris")
		k.verify("after the return")
		k.host.downloads("attachment_gone", k.deletedFiles[0])
		k.searchDisks("after the return", k.deletedTexts, k.deletedFiles)
	})
}

// A node returns to find the next meeting running on the same link.
func TestChatOfAnEarlierMeetingLeavesANodeThatWasDown(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		k, _ := startChat(t, 13405, "paris", "lyon", "brest")
		k.say()
		k.reload("lyon")
		k.c.killKeepingChat("paris")
		k.c.Part()
		k.c.waitFor(5*time.Minute, "the room to close", func() bool {
			time.Sleep(5 * time.Second)
			return len(k.c.Status("lyon").Rooms) == 0
		})
		k.host.entersByPage("host")
		k.c.revive("paris")
		time.Sleep(30 * time.Second)
		k.searchDisks("in the next meeting", []string{chatMarker}, k.files)
	})
}

// A node without a quorum after its restart has no rooms in its Raft state, and must not take the meeting to be over.
func TestChatOutlastsARestartWithoutAQuorum(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		k, _ := startChat(t, 13406, "paris", "lyon", "brest")
		k.say()
		k.c.killKeepingChat("paris", "lyon", "brest")
		k.c.loseChat("lyon")
		k.c.loseChat("brest")
		k.c.revive("paris")
		time.Sleep(chatErasure)
		k.c.revive("lyon", "brest")
		k.reload("lyon")
		k.verify("after the quorum's return")
	})
}

// One node at a time is down, also when the meeting ends. Throughout, each participant has the same history and files,
// and what was deleted stays so. Afterwards, no data directory has anything of them.
func TestChatUnderRandomFaults(t *testing.T) {
	fasttest.OnlyIfFull(t)
	for seed := range *chatSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes, random := []string{"paris", "lyon", "brest"}, rand.New(rand.NewPCG(seed, 134))
				k, invite := startChat(t, seed, nodes...)
				k.say()
				for step := range 6 {
					random.Shuffle(3, func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
					victim, fault := nodes[0], random.IntN(3)
					k.reload(nodes[1])
					if fault == 0 {
						k.c.Stop(k.c.Nodes[victim])
					} else if k.c.killKeepingChat(victim); fault == 2 {
						k.c.loseChat(victim)
					}
					time.Sleep(time.Duration(3+random.IntN(10)) * time.Second)
					if random.IntN(3) == 0 {
						invite(nodes[2])
					}
					if k.say(); random.IntN(2) == 0 {
						k.retract()
					}
					if step == 5 {
						if k.c.Part(); random.IntN(2) == 0 {
							k.host.act("end", nil)
						}
						time.Sleep(time.Duration(random.IntN(90)) * time.Second)
						k.c.revive(victim)
						break
					}
					k.c.revive(victim)
					k.reload(nodes[random.IntN(3)])
					k.verify(fmt.Sprintf("after fault %d of %s in step %d", fault, victim, step))
					time.Sleep(attachmentRepair)
					k.searchDisks("after a deletion", k.deletedTexts, k.deletedFiles)
				}
				time.Sleep(time.Minute + chatErasure) // the room closes first
				k.expectNothingOnDisks()
			})
		})
	}
}
