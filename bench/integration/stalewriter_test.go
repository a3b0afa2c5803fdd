package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/bench/fasttest"
	"maille/node/config"
	"maille/node/meet/recordings"
	document "maille/node/transcripts/transcript"
	"maille/proto/livekit"
)

// fileSweep is how soon the nodes notice a file that no index entry announces.
const fileSweep = 11 * time.Minute

// holdingBucket can hold one upload, which has the effect of a node that freezes just before it.
type holdingBucket struct {
	bucket
	c       *speechCluster
	suffix  atomic.Pointer[string] // of the key to hold
	holder  chan string            // the address of the node
	release chan struct{}
}

// startBucketCluster starts three nodes with the meeting service, whose default storage is the returned bucket.
func startBucketCluster(t *testing.T, seed uint64) (*speechCluster, *holdingBucket) {
	c := startSpeechCluster(t, seed, func(cfg *config.Config) {
		enableMeetings(cfg)
		cfg.Record.S3 = config.S3{
			Bucket: "meetings", Endpoint: "http://10.4.0.1:9000", Region: "eu", AccessKey: "key", Secret: "secret",
		}
	}, "paris", "lyon", "brest")
	b := &holdingBucket{
		bucket: bucket{t: t, backend: s3mem.New()}, c: c, holder: make(chan string, 1), release: make(chan struct{}),
	}
	check(t, b.backend.CreateBucket("meetings"))
	ln, err := c.Net.Host("bucket", "paris", "10.4.0.1").Listen("tcp", ":9000")
	check(t, err)
	store := gofakes3.New(b.backend).Server()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		suffix := b.suffix.Load()
		matches := suffix != nil && r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, *suffix)
		if matches {
			b.suffix.Store(nil)
			body, _ := io.ReadAll(r.Body)
			b.holder <- r.RemoteAddr
			select {
			case <-b.release:
			case <-t.Context().Done():
			}
			r = r.WithContext(context.Background())
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		store.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(func() { _ = server.Close() })
	return c, b
}

// freezeWriter calls cause, and cuts off the node that then uploads a file. It returns that node and another one.
func (b *holdingBucket) freezeWriter(suffix string, cause func()) (frozen, other string) {
	b.suffix.Store(&suffix)
	cause()
	b.c.waitFor(2*time.Minute, "an upload of "+suffix, func() bool { return len(b.holder) > 0 })
	ip, _, _ := net.SplitHostPort(<-b.holder)
	for _, name := range []string{"lyon", "brest", "paris"} {
		if b.c.Nodes[name].Host.IP().String() == ip {
			frozen = name
		} else {
			other = name
		}
	}
	b.c.setLinks(frozen, b.c.Net.Cut)
	return frozen, other
}

// content returns the object whose key has a suffix.
func (b *holdingBucket) content(suffix string) string {
	keys := b.keys()
	i := slices.IndexFunc(keys, func(key string) bool { return strings.HasSuffix(key, suffix) })
	if i < 0 {
		return ""
	}
	o, err := b.backend.GetObject("meetings", keys[i], nil)
	check(b.t, err)
	defer o.Contents.Close()
	data, err := io.ReadAll(o.Contents)
	check(b.t, err)
	return string(data)
}

// setLinks cuts or heals a node's paths to its peers.
func (c *Cluster) setLinks(node string, set func(a, b string)) {
	for other := range c.Nodes {
		if other != node {
			set("node-"+node, "node-"+other)
		}
	}
}

func (v *visitor) listedFiles() []recordings.Item {
	return read[struct{ Items []recordings.Item }](v, "files").Items
}

// listedItem returns the zero value if no item has the ID.
func (v *visitor) listedItem(id string) recordings.Item {
	for _, item := range v.listedFiles() {
		if item.ID == id {
			return item
		}
	}
	return recordings.Item{}
}

func (v *visitor) openFile(name string) string {
	return v.download("/m/api/meetings/" + v.id + "/files/" + name)
}

func linesIn(text string) []string {
	var doc document.Document
	if err := json.Unmarshal([]byte(text), &doc); err != nil {
		return []string{err.Error()}
	}
	return spokenLines(&doc)
}

// splitMeeting has a transcript in which the host speaks on paris, and then a guest on lyon, which is cut off.
func splitMeeting(c *speechCluster, minutes bool) (host *visitor) {
	m := c.createMeeting("paris", "link")
	host = c.visit("paris", "Host", m.HostLink).enters("host")
	guest := c.visit("lyon", "Guest", m.GuestLink).enters("guest")
	first, second := newTalker(host.Client, livekit.Encryption_NONE), newTalker(guest.Client, livekit.Encryption_NONE)
	host.act("transcription", object{"on": true, "transcript": true, "minutes": minutes})
	time.Sleep(time.Second)
	first.say()
	c.setLinks("lyon", c.Net.Cut)
	second.say()
	time.Sleep(time.Second)
	c.Part()
	return host
}

// The first finisher lacks a part. Its upload lands after its successor's, while it waits for it or has given up.
func TestFrozenFinisherReplacesNothing(t *testing.T) {
	for _, frozenFor := range []time.Duration{0, 3 * time.Minute} {
		t.Run(frozenFor.String(), func(t *testing.T) {
			fasttest.SkipShortUnlessFull(t)
			if frozenFor > 0 { // it waits for a sweep
				fasttest.OnlyIfFull(t)
			}
			synctest.Test(t, func(t *testing.T) {
				c, b := startBucketCluster(t, 31)
				host := splitMeeting(c, false)
				stop := func() { host.act("transcription", object{"on": false}) }
				frozen, other := b.freezeWriter("-transcript.json", stop)
				c.Net.Heal("node-lyon", "node-"+other)
				name := c.nextEvent("transcript_ready").EgressId + "-transcript.json"
				time.Sleep(10*time.Second + frozenFor)
				close(b.release)
				time.Sleep(time.Second)

				host.node = other
				want := []string{"Host: main 1", "Guest (guest): main 2"}
				wantLines(t, "after the upload", linesIn(host.openFile(name)), want...)
				c.setLinks(frozen, c.Net.Heal)
				c.awaitNoJournals()
				wantLines(t, "after the partition", linesIn(host.openFile(name)), want...)
				restored := func() bool { return slices.Equal(linesIn(b.content(name)), want) }
				c.waitFor(fileSweep, "the plain name", restored)
			})
		})
	}
}

func TestFrozenFinisherDoesNotUndoADeletion(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c, b := startBucketCluster(t, 32)
		host := splitMeeting(c, true)
		frozen, other := b.freezeWriter("-transcript.json", func() { host.act("transcription", object{"on": false}) })
		c.Net.Heal("node-lyon", "node-"+other)
		id := c.nextEvent("minutes_ready").EgressId
		time.Sleep(propagation)
		host.node = other
		host.expect("", "DELETE files/"+id+"-transcript", nil)
		host.expect("", "DELETE files/"+id+"-minutes", nil)
		time.Sleep(2 * time.Second)
		close(b.release)
		time.Sleep(time.Second)
		c.setLinks(frozen, c.Net.Heal)
		c.awaitNoJournals()
		for node := range c.Nodes {
			host.node = node
			if len(host.listedFiles()) > 0 {
				t.Errorf("%s lists %+v", node, host.listedFiles())
			}
		}
		c.waitFor(fileSweep, "an empty bucket", func() bool { return len(b.keys()) == 0 })
	})
}

// finishedMeeting returns the host of a meeting with a transcript and minutes, and their ID.
func finishedMeeting(c *speechCluster) (host *visitor, id string) {
	host = c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
	host.act("transcription", object{"on": true, "minutes": true})
	newTalker(host.Client, livekit.Encryption_NONE).say()
	host.act("transcription", object{"on": false})
	id = c.nextEvent("minutes_ready").EgressId
	c.Part()
	time.Sleep(propagation)
	return host, id
}

func TestFrozenWriterKeepsAHostsEdit(t *testing.T) {
	causes := map[string]func(host *visitor, id string){
		"minutes": func(host *visitor, id string) { host.act("files/"+id+"-minutes/rewrite", nil) },
		"edit": func(host *visitor, id string) {
			version := host.listedItem(id + "-minutes").Version
			body, err := json.Marshal(object{"version": version, "summary": "Abandoned"})
			check(host.c.t, err)
			url := "http://" + host.c.Nodes["paris"].Host.IP().String() + ":7880/m/api/meetings/" + host.id
			r, err := http.NewRequest(http.MethodPost, url+"/files/"+id+"-minutes/edit", bytes.NewReader(body))
			check(host.c.t, err)
			r.Header.Set("Authorization", "Bearer "+host.pass)
			go func() {
				if res, err := host.http.Do(r); err == nil {
					_ = res.Body.Close()
				}
			}()
		},
	}
	for name, cause := range causes {
		t.Run(name, func(t *testing.T) {
			fasttest.SkipShortUnlessFull(t)
			if name == "edit" { // it waits for a sweep
				fasttest.OnlyIfFull(t)
			}
			synctest.Test(t, func(t *testing.T) {
				c, b := startBucketCluster(t, 33)
				host, id := finishedMeeting(c)
				edited := id + "_edited-minutes"
				frozen, other := b.freezeWriter(edited+".json", func() { cause(host, id) })
				time.Sleep(25 * time.Second)
				host.node = other
				version := max(host.listedItem(edited).Version, host.listedItem(id+"-minutes").Version)
				host.act("files/"+id+"-minutes/edit", object{"version": version, "summary": "The host's words"})
				close(b.release)
				time.Sleep(time.Second)
				c.setLinks(frozen, c.Net.Heal)
				time.Sleep(30 * time.Second)
				for _, file := range []string{edited + ".json", edited + ".md"} {
					if text := host.openFile(file); !strings.Contains(text, "The host") {
						t.Errorf("%s is %q", file, text)
					}
					restored := func() bool { return strings.Contains(b.content(file), "The host") }
					c.waitFor(fileSweep, "the plain name", restored)
				}
			})
		})
	}
}

func TestEditAndApprovalWithoutAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startBucketCluster(t, 38)
		host, id := finishedMeeting(c)
		route, edited := "files/"+id+"-minutes", id+"_edited-minutes"
		c.setLinks("paris", c.Net.Cut)
		time.Sleep(10 * time.Second)
		host.act(route+"/edit", object{"version": host.listedItem(id + "-minutes").Version, "summary": "Draft"})
		host.act(route+"/edit", object{"version": host.listedItem(edited).Version, "summary": "Final"})
		host.act(route+"/approve", object{"version": host.listedItem(edited).Version})
		c.setLinks("paris", c.Net.Heal)
		time.Sleep(30 * time.Second)
		host.node = "lyon"
		text := host.openFile(id + "_approved-minutes.json")
		if items := host.listedFiles(); !strings.Contains(text, "Final") || len(items) != 4 {
			t.Errorf("the approved minutes are %q, of %+v", text, items)
		}
	})
}

// The node that is cut off still lists the version before the first edit.
func TestEditThroughACutOffNodeReplacesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startBucketCluster(t, 34)
		host, id := finishedMeeting(c)
		route, version := "files/"+id+"-minutes/edit", host.listedItem(id+"-minutes").Version
		c.setLinks("lyon", c.Net.Cut)
		time.Sleep(10 * time.Second)
		host.act(route, object{"version": version, "summary": "First"})
		first := id + "-" + host.listedItem(id+"_edited-minutes").Version + "-minutes"
		time.Sleep(time.Second)
		host.node = "lyon"
		host.act(route, object{"version": version, "summary": "Second"})
		c.setLinks("lyon", c.Net.Heal)
		time.Sleep(30 * time.Second)
		for host.node = range c.Nodes {
			for item, want := range map[string]string{id + "_edited-minutes": "Second", first: "First"} {
				if formats := host.listedItem(item).Formats; len(formats) != 2 {
					t.Fatalf("%s lists %s with %+v", host.node, item, formats)
				}
				for _, name := range []string{item + ".json", item + ".md"} {
					if text := host.openFile(name); !strings.Contains(text, want) {
						t.Errorf("through %s, %s is %q", host.node, name, text)
					}
				}
			}
		}
	})
}

// A late part reaches the corrected transcript, and does not bring back the minutes that the host has deleted.
func TestLatePartAfterAHostsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 35, enableMeetings, "paris", "lyon", "brest")
		host := splitMeeting(c, true)
		host.act("transcription", object{"on": false})
		id := c.nextEvent("minutes_ready").EgressId
		c.nextEvent("transcript_ready")
		time.Sleep(propagation)
		host.expect("", "DELETE files/"+id+"-minutes", nil)
		host.act("files/"+id+"-transcript/edit", object{
			"version":  host.listedItem(id + "-transcript").Version,
			"segments": []object{{"index": 0, "name": "Odile", "text": "Corrected"}},
		})
		c.setLinks("lyon", c.Net.Heal)
		c.nextEvent("transcript_ready")
		c.awaitNoJournals()
		time.Sleep(5 * time.Second)
		wantLines(t, "original", linesIn(host.openFile(id+"-transcript.json")), "Host: main 1", "Guest (guest): main 2")
		wantLines(t, "corrected", linesIn(host.openFile(id+"_edited-transcript.json")),
			"Odile: Corrected", "Guest (guest): main 2")
		if item := host.listedItem(id + "-minutes"); item.ID != "" {
			t.Errorf("the deleted minutes are back: %+v", item)
		}
	})
}

// An application's files have one copy, and its segments are gone, so the late part must not replace them.
func TestLatePartIsAnnouncedWhileTheFilesNodeIsDown(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 37, nil, "paris", "lyon", "brest")
		ann, bob := c.talker("paris", "ann"), c.talker("lyon", "bob")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		c.setLinks("lyon", c.Net.Cut)
		ann.say()
		bob.say()
		c.stopTranscribing("paris", dispatch)
		first := c.nextEvent("transcript_ready")
		c.Part()
		time.Sleep(10 * time.Second)
		c.Kill(c.writerOf(first))
		c.setLinks("lyon", c.Net.Heal)
		time.Sleep(5 * time.Minute)
		second := c.nextTranscript()
		if wantLines(t, "second transcript", spokenLines(second), "bob: main 2"); second.ID != first.EgressId+"-late" {
			t.Errorf("it is %s, after %s", second.ID, first.EgressId)
		}
	})
}
