package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// loseDisk ends a node without notice, and deletes its whole data directory.
func (c *speechCluster) loseDisk(node string) {
	m := c.Nodes[node]
	c.Crash(node)
	c.Stop(m)
	check(c.t, os.RemoveAll(m.options.Config.DataDir))
	check(c.t, os.Mkdir(m.options.Config.DataDir, 0o700))
}

// writerOf returns the node whose disk has the files of an event.
func (c *speechCluster) writerOf(info *livekit.EgressInfo) string {
	for name, m := range c.Nodes {
		if strings.HasPrefix(info.FileResults[0].Location, m.options.Config.DataDir+string(filepath.Separator)) {
			return name
		}
	}
	c.t.Fatalf("no node has %v", info.FileResults)
	return ""
}

// A speaker's node loses its disk during the meeting, and is replaced. Then the node that has just written the files
// does, and stays away or is replaced.
func TestTranscriptOutlastsLostDisks(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		t.Run(fmt.Sprint("replaced ", replaced), func(t *testing.T) {
			fasttest.SkipShortUnlessFull(t)
			if replaced {
				fasttest.OnlyIfFull(t)
			}
			synctest.Test(t, func(t *testing.T) { transcribeWithLostDisks(t, replaced) })
		})
	}
}

func transcribeWithLostDisks(t *testing.T, replaced bool) {
	names := []string{"paris", "lyon", "brest"}
	c := startSpeechCluster(t, 39, enableMeetings, names...)
	m := c.createMeeting("paris", "link")
	host := c.visit("paris", "Host", m.HostLink).enters("host")
	guest := c.visit("lyon", "Guest", m.GuestLink).enters("guest")
	first, second := newTalker(host.Client, livekit.Encryption_NONE), newTalker(guest.Client, livekit.Encryption_NONE)
	host.act("transcription", object{"on": true, "minutes": true})
	time.Sleep(time.Second)
	second.say()
	c.loseDisk("lyon")
	first.say()
	c.revive("lyon", true)
	c.waitFor(time.Minute, "lyon's vote", func() bool {
		time.Sleep(time.Second) // a status is costly
		return !slices.ContainsFunc(c.Status("paris").Nodes, func(n *adminpb.NodeStatus) bool { return n.Raft != "voter" && n.Raft != "leader" })
	})

	c.server.behave(5*time.Second, false) // the minutes are still pending at the second loss
	host.act("transcription", object{"on": false})
	info := c.nextEvent("transcript_ready")
	c.Part()
	time.Sleep(100 * time.Millisecond) // the job is now committed as written
	writer := c.writerOf(info)
	c.loseDisk(writer)
	if replaced {
		c.revive(writer, true)
	}

	c.nextEvent("minutes_ready")
	c.awaitNoJournals()
	host.node = names[(slices.Index(names, writer)+1)%len(names)]
	name := info.EgressId + "-transcript"
	wantLines(t, "transcript", linesIn(host.openFile(name+".json")), "Guest (guest): main 1", "Host: main 2")
	for _, extension := range []string{".vtt", ".md"} {
		if text := host.openFile(name + extension); !strings.Contains(text, "main 1") {
			t.Errorf("%s is %q", extension, text)
		}
	}
	if items := host.listedFiles(); len(items) != 2 {
		t.Errorf("want one transcript and its minutes, got %+v", items)
	}
}

// v1.4.0 has written the journal, and crashed in the middle of a last record.
func TestTranscriptFromAJournalOfV140(t *testing.T) {
	journal, err := os.ReadFile("testdata/journal-v1.4.0")
	check(t, err)
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 40, nil, "paris")
		c.Stop(c.Nodes["paris"])
		path := filepath.Join(c.journalDir("paris"), "TX_released")
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		check(t, os.WriteFile(path, append(journal, 100, 1, 2), 0o600))
		c.revive("paris", true)
		wantLines(t, "transcript", spokenLines(c.nextTranscript()), "ann: Good morning.", "bob: Only a subtitle.", "ann: gap")
		c.awaitNoJournals()
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Errorf("the old journal remains: %v", err)
		}
	})
}

// The speaker's node and its copy are both outside the region that remains.
func TestTranscriptLeavesTheRegionsThatATokenExcludes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 41, func(cfg *config.Config) {
			cfg.Transcribe.Regions = map[string]string{"lyon": speechURL("main"), "brest": speechURL("main")}
		}, "paris", "lyon", "brest")
		ann := c.talker("paris", "ann")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		ann.say()
		kept, other := "lyon", "brest"
		if c.stores(kept, "main 1") {
			kept, other = other, kept
		}
		c.Join(kept, "standup", "bob", kept)
		check(t, ann.Close())
		time.Sleep(80 * time.Second) // until paris no longer serves the room
		claims := defaultClaims("eve", "standup")
		claims.RoomConfig = fmt.Appendf(nil, `{"tags": {"maille.regions": %q}}`, kept)
		c.join(kept, kept, "?region="+kept, client.Options{Token: c.Token(claims)})
		c.waitFor(15*time.Second, "moving the text", func() bool {
			return c.stores(kept, "main 1") && !c.stores("paris", "main 1") && !c.stores(other, "main 1")
		})
		c.stopTranscribing(kept, dispatch)
		wantLines(t, "transcript", spokenLines(c.nextTranscript()), "ann: main 1")
		c.awaitNoJournals()
		if c.stores("paris", "main 1") || c.stores(other, "main 1") {
			t.Error("the text has left the region")
		}
	})
}

// The other nodes have a copy of the utterance's start, and nothing of their own to wait for.
func TestTranscriptWaitsForANodeThatIsStillTranscribing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 42, nil, "paris", "lyon", "brest")
		ann := c.talker("paris", "ann")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		c.server.behave(40*time.Second, false)
		ann.say()
		c.stopTranscribing("paris", dispatch)
		c.Part()
		wantLines(t, "first revision", spokenLines(c.nextTranscript()), "ann: main 1")
	})
}
