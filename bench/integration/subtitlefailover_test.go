package integration

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	document "maille/node/transcripts/transcript"
	"maille/proto/livekit"
)

var transcriptSeeds = flag.Uint64("transcript-seeds", 2, "the number of seeds of TestTranscriptUnderRandomFaults")

func (c *speechCluster) journalDir(node string) string {
	return filepath.Join(c.Nodes[node].options.Config.DataDir, "transcripts")
}

// revive restarts a failed or stopped node.
func (c *speechCluster) revive(node string, keepJournals bool) {
	m := c.Nodes[node]
	c.Stop(m)
	if !keepJournals {
		check(c.t, os.RemoveAll(c.journalDir(node)))
	}
	m.killed.Store(false)
	c.Net.Revive("node-" + node)
	c.Restart(m)
	c.ready(len(c.Nodes))
}

func (c *speechCluster) awaitNoJournals() {
	c.t.Helper()
	for node := range c.Nodes {
		c.waitFor(time.Minute, "removing the journal on "+node, func() bool {
			entries, _ := os.ReadDir(filepath.Join(c.journalDir(node), "segments"))
			return len(entries) == 0
		})
	}
}

// Every node in turn fails at a random moment of a sentence, and loses its journals. One more fails while the files are
// due. Only a sentence in progress on a failed node may be missing, and then it is marked.
func TestTranscriptUnderRandomFaults(t *testing.T) {
	for seed := range *transcriptSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if seed > 0 {
				fasttest.OnlyIfFull(t)
			}
			synctest.Test(t, func(t *testing.T) { transcribeUnderFaults(t, seed) })
		})
	}
}

// spokenSentence is what a talker has said, and what the transcript may do with it.
type spokenSentence struct {
	identity            string
	at                  time.Time
	mayBeGap, mayVanish bool
}

func transcribeUnderFaults(t *testing.T, seed uint64) {
	const (
		detected = 500 * time.Millisecond  // from the start of a sentence until other nodes know of it
		answered = 1700 * time.Millisecond // until they have its text
	)
	random, names := rand.New(rand.NewPCG(seed, 0)), []string{"brest", "lyon", "paris"}
	c := startSpeechCluster(t, seed, nil, names...)
	talkers := make(map[string]*talker)
	for _, identity := range []string{"ann", "bob"} {
		talkers[identity] = c.talker(names[random.IntN(3)], identity)
	}
	dispatch := c.transcribe("paris", `{"minutes":true}`)
	var (
		sentences []spokenSentence
		talking   sync.WaitGroup
	)
	// talk starts a sentence of each talker, and returns the talkers on the node that is about to fail.
	talk := func(failing string, after time.Duration) (affected []string) {
		for _, identity := range slices.Sorted(maps.Keys(talkers)) {
			info := new(livekit.ParticipantInfo)
			c.adminOf(failing, "standup").do("RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: identity}, info)
			if livekit.NodeOf(info) == failing || talkers[identity].entry == failing {
				affected = append(affected, identity)
			}
		}
		for identity, k := range talkers {
			hit := slices.Contains(affected, identity)
			sentences = append(sentences, spokenSentence{identity, time.Now(), hit && after < answered, hit && after < detected})
			talking.Go(k.say)
		}
		return affected
	}
	faults := []func(string){c.Kill, c.Crash, func(node string) { c.Stop(c.Nodes[node]) }}
	for _, i := range random.Perm(3) {
		victim, survivor := names[i], names[(i+1+random.IntN(2))%3]
		after, fault := time.Duration(random.IntN(2200))*time.Millisecond, random.IntN(len(faults))
		affected := talk(victim, after)
		t.Logf("%s: fault %d of %s after %v affects %v", time.Now().Format(time.StampMilli), fault, victim, after, affected)
		time.Sleep(after)
		faults[fault](victim)
		talking.Wait()
		time.Sleep(time.Second)
		for _, identity := range affected {
			if k := talkers[identity]; c.Nodes[victim].killed.Load() {
				k.resumeVia(survivor)
			} else { // a node that stops without a drain ends its sessions
				talkers[identity] = c.talker(survivor, identity)
			}
			talkers[identity].awaitNotice("running")
		}
		talk(survivor, answered)
		talking.Wait()
		c.revive(victim, false)
		time.Sleep(2 * time.Second)
	}
	c.stopTranscribing("paris", dispatch)
	time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
	last := names[random.IntN(3)]
	c.Crash(last)
	c.Part()
	time.Sleep(5 * time.Second)
	c.revive(last, false)

	checkSentences(t, c.nextTranscript(), sentences)
	c.nextEvent("minutes_ready")
	c.awaitNoJournals()
}

func checkSentences(t *testing.T, doc *document.Document, sentences []spokenSentence) {
	t.Helper()
	rest := doc.Segments
	for _, want := range sentences {
		at := document.Seconds(want.at.Sub(doc.Started).Seconds())
		i := slices.IndexFunc(rest, func(s document.Segment) bool {
			return s.Identity == want.identity && s.Start > at-0.5 && s.Start < at+0.2
		})
		if i < 0 && !want.mayVanish || i >= 0 && rest[i].Missing && !want.mayBeGap {
			t.Errorf("lost the sentence of %s at %s", want.identity, want.at.Format(time.StampMilli))
		}
		if i >= 0 {
			rest = slices.Delete(rest, i, i+1)
		}
	}
	if len(rest) > 0 {
		t.Errorf("duplicate or misplaced segments: %+v", rest)
	}
}

// A node that is cut off keeps transcribing. The others finish without it, and it adds its part after a restart.
func TestTranscriptOfPartitionedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 8, nil, "paris", "lyon", "brest")
		ann, bob := c.talker("paris", "ann"), c.talker("lyon", "bob")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		c.Net.Cut("node-lyon", "node-paris")
		c.Net.Cut("node-lyon", "node-brest")
		bob.say()
		ann.say()
		c.stopTranscribing("paris", dispatch)
		wantLines(t, "during the partition", spokenLines(c.nextTranscript()), "ann: main 2")

		c.Crash("lyon")
		c.Net.Heal("node-lyon", "node-paris")
		c.Net.Heal("node-lyon", "node-brest")
		c.revive("lyon", true)
		wantLines(t, "afterwards", spokenLines(c.nextTranscript()), "bob: main 1", "ann: main 2")
		c.awaitNoJournals()
	})
}

// A drain waits for the text of the node's backlog, so that the node can be removed without a gap.
func TestDrainKeepsTranscriptBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 9, nil, "paris", "lyon", "brest")
		ann := c.talker("paris", "ann")
		c.Join("lyon", "standup", "bob")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		c.server.behave(15*time.Second, false)
		ann.say()
		check(t, ann.Close())
		c.Nodes["paris"].Node.Drain(t.Context())
		c.Kill("paris")
		c.stopTranscribing("lyon", dispatch)
		wantLines(t, "transcript", spokenLines(c.nextTranscript()), "ann: main 1")
	})
}
