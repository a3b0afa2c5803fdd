package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

const (
	attachmentChunk = 200_000
	// attachmentExpiry is two sweeps, and attachmentRepair one repair with its transfer.
	attachmentExpiry = 11 * time.Second
	attachmentRepair = 15 * time.Second
)

func allowAttachments(cfg *config.Config) {
	cfg.Meetings.Enabled, cfg.Meetings.ChatFileMB, cfg.Room.DepartureTimeoutS = true, 100, 3
}

// attachment is a file as its uploader knows it.
type attachment struct {
	route   string
	content []byte
}

func (v *visitor) reserve(size int) attachment {
	v.c.t.Helper()
	var created struct{ ID string }
	check(v.c.t, json.Unmarshal(v.expect("", "POST attachments", object{"size": size}).body, &created))
	a := attachment{"attachments/" + created.ID, make([]byte, size)}
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(a.content) // never fails
	return a
}

// transfer sends a request for a chunk, and returns its error code.
func (v *visitor) transfer(method, route string, body []byte) (code string, reply meetingReply) {
	v.c.t.Helper()
	url := fmt.Sprintf("http://%s:7880/m/api/meetings/%s/%s", v.c.Nodes[v.node].Host.IP(), v.id, route)
	r, err := http.NewRequest(method, url, bytes.NewReader(body))
	check(v.c.t, err)
	if v.pass != "" {
		r.Header.Set("Authorization", "Bearer "+v.pass)
	}
	res, err := v.http.Do(r)
	check(v.c.t, err)
	defer res.Body.Close()
	reply.header = res.Header
	reply.body, err = io.ReadAll(res.Body)
	check(v.c.t, err)
	if res.StatusCode >= http.StatusBadRequest {
		check(v.c.t, json.Unmarshal(reply.body, &reply))
	}
	return reply.Code, reply
}

// uploads sends a part of a file, and checks the error code of each chunk.
func (v *visitor) uploads(want string, a attachment, from, to int) {
	v.c.t.Helper()
	for offset := from; offset < to; offset += attachmentChunk {
		chunk := a.content[offset:min(offset+attachmentChunk, to)]
		if code, _ := v.transfer("POST", fmt.Sprint(a.route, "?offset=", offset), chunk); code != want {
			v.c.t.Fatalf("%s uploads on %s at %d: error %q, want %q", v.name, v.node, offset, code, want)
		}
	}
}

func (v *visitor) attach(size int) attachment {
	v.c.t.Helper()
	a := v.reserve(size)
	v.uploads("", a, 0, size)
	return a
}

// downloads checks that the visitor gets the whole file, or else the error code.
func (v *visitor) downloads(want string, a attachment) {
	v.c.t.Helper()
	var got []byte
	code := ""
	for code == "" && len(got) < len(a.content) {
		var reply meetingReply
		code, reply = v.transfer("GET", fmt.Sprintf("%s?offset=%d&length=%d", a.route, len(got), 300_000), nil)
		got = append(got, reply.body...)
	}
	if code != want || code == "" && !bytes.Equal(got, a.content) {
		v.c.t.Errorf("%s downloads %d bytes on %s: error %q, want %q", v.name, len(got), v.node, code, want)
	}
}

// via returns the same page after its requests have failed over to a node.
func (v *visitor) via(node string) *visitor {
	moved := *v
	moved.node, moved.http = node, &http.Client{Transport: v.c.httpTransport(node), Timeout: v.http.Timeout}
	return &moved
}

// holders checks which nodes have blocks of any attachment on their disks.
func (c *Cluster) holders(want ...string) {
	c.t.Helper()
	var got []string
	for _, name := range slices.Sorted(maps.Keys(c.Nodes)) {
		files, err := filepath.Glob(filepath.Join(c.Nodes[name].options.Config.DataDir, "attachments", "blocks", "*"))
		check(c.t, err)
		if len(files) > 0 {
			got = append(got, name)
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("attachments are on %q, want %q", got, want)
	}
}

// startWithAttachments puts lyon into the region of paris, which makes it the holder of its second copies.
func startWithAttachments(t *testing.T, seed uint64, change func(*config.Config)) (*Cluster, *adminpb.Meeting) {
	c := StartWith(t, seed, 20*time.Millisecond, func(cfg *config.Config) {
		if cfg.Name == "lyon" {
			cfg.Region = "paris"
		}
		change(cfg)
	}, "paris", "lyon", "brest")
	c.Net.Path("paris", "lyon", sim.Path{Delay: 5 * time.Millisecond})
	return c, c.createMeeting("paris", "link")
}

func TestAttachmentsReachOnlyMembers(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11901, func(cfg *config.Config) {
			allowAttachments(cfg)
			cfg.Audit.Dir = auditDir
		})
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		bob := c.visit("brest", "Bob", m.GuestLink).enters("guest")
		eve := c.visit("lyon", "Eve", m.GuestLink).enters("guest")

		a := ann.reserve(1_000_016)
		ann.uploads("", a, 0, 400_000)
		bob.uploads("forbidden", a, 400_000, 500_000)
		ann.uploads("", attachment{a.route, make([]byte, 100)}, 0, 100) // a repetition changes nothing
		ann.uploads("invalid", attachment{a.route, make([]byte, 1_000_017)}, 1_000_000, 1_000_017)
		ann.uploads("attachment_gone", a, 600_000, 700_000)
		c.holders("lyon", "paris")
		ann.via("brest").uploads("", a, 300_000, len(a.content))
		for _, v := range []*visitor{host, bob, eve} {
			v.downloads("", a)
		}
		checkChunkRequests(bob, a)

		// The file has crossed the link for Bob, and does not for the next reader on his node.
		const betweenNodes = `maille_meeting_attachment_bytes_total{transfer="between_nodes"}`
		before := c.Metrics("brest")[betweenNodes]
		host.via("brest").downloads("", a)
		if after := c.Metrics("brest")[betweenNodes]; before == 0 || after != before {
			t.Errorf("brest has transferred %v bytes, and then %v", before, after)
		}

		host.act("remove", object{"identity": eve.ownIdentity})
		eve.downloads("removed", a)
		stranger := c.visit("paris", "Stranger", m.GuestLink)
		stranger.downloads("not_found", a)
		stranger.expect("", "POST open", object{"link": stranger.link})
		stranger.downloads("forbidden", a)
		stranger.expect("forbidden", "POST attachments", object{"size": 100})
		c.visit("paris", "Neighbour", c.createMeeting("paris", "link").HostLink).enters("host").
			downloads("attachment_gone", a)

		unfinished := ann.reserve(100)
		host.act("chat/mode", object{"mode": "hosts"})
		ann.expect("forbidden", "POST attachments", object{"size": 100})
		ann.uploads("forbidden", unfinished, 0, 100)
		ann.downloads("", a)

		bob.expect("forbidden", "DELETE "+a.route, nil)
		host.act("groups/open", groupsOf([]*visitor{bob}))
		bob.downloads("", a)
		host.expect("", "DELETE "+a.route, nil)
		ann.expect("", "DELETE "+a.route, nil)
		ann.expect("", "DELETE "+unfinished.route, nil)
		host.via("brest").downloads("attachment_gone", a)
		c.holders()
	})
	files, err := filepath.Glob(filepath.Join(auditDir, "*"))
	check(t, err)
	for _, file := range files {
		log, err := os.ReadFile(file)
		check(t, err)
		if strings.Contains(string(log), "POST /attachments") {
			t.Errorf("%s lists uploads", file)
		}
	}
}

func checkChunkRequests(v *visitor, a attachment) {
	t := v.c.t
	for _, query := range []string{
		"", "offset=0", "offset=-1&length=1", "offset=0&length=0", "offset=0&length=1048577", "offset=1000016&length=1",
	} {
		if code, _ := v.transfer("GET", a.route+"?"+query, nil); code != "invalid" {
			t.Errorf("%q: error %q", query, code)
		}
	}
	if code, _ := v.transfer("POST", a.route+"?offset=0", make([]byte, 1<<20+1)); code != "invalid" {
		t.Errorf("a chunk that is too long: error %q", code)
	}
	_, reply := v.transfer("GET", a.route+"?offset=0&length=1048576", nil)
	for name, want := range map[string]string{
		"Content-Type": "application/octet-stream", "X-Content-Type-Options": "nosniff", "Cache-Control": "no-store",
		"Content-Disposition": "attachment", "Access-Control-Allow-Origin": "*",
	} {
		if got := reply.header.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestAttachmentsSurviveTheLossOfANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11902, allowAttachments)
		bob := c.visit("brest", "Bob", m.HostLink).enters("host")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		complete, unread, half := ann.attach(500_000), ann.attach(500_001), ann.reserve(800_000)
		ann.uploads("", half, 0, 400_000)

		c.Kill("paris")
		ann.via("brest").uploads("", half, 400_000, 800_000)
		bob.downloads("", complete)
		bob.downloads("", half)

		// Lyon replaces the lost copies, after which it can restart too. A lone node needs no quorum.
		time.Sleep(attachmentRepair)
		c.Stop(c.Nodes["lyon"])
		time.Sleep(5 * time.Second)
		bob.downloads("", unread)
		bob.downloads("", bob.attach(1000))
	})
}

// A page that rewinds repeats the last two chunks on another node, so only the ones before them need their copies.
func TestAttachmentUploadRewindsAfterTheLossOfItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const chunk = 200_000
		c, m := startWithAttachments(t, 11913, allowAttachments)
		bob := c.visit("brest", "Bob", m.HostLink).enters("host")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		a := ann.reserve(4 * chunk)
		send := func(v *visitor, n int) time.Duration {
			start := time.Now()
			if code, _ := v.transfer("POST", fmt.Sprint(a.route, "?rewinds&offset=", n*chunk), a.content[n*chunk:][:chunk]); code != "" {
				t.Fatalf("chunk %d on %s: %s", n, v.node, code)
			}
			return time.Since(start)
		}
		if first, second := send(ann, 0), send(ann, 1); second < first+50*time.Millisecond {
			t.Errorf("the first chunk took %v, and the second, which waits for its copy, %v", first, second)
		}
		c.Kill("paris")
		for n := 1; n < 4; n++ {
			send(ann.via("brest"), n)
		}
		bob.downloads("", a)
	})
}

func TestAttachmentDeletionReachesAPartitionedHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11903, func(cfg *config.Config) {
			allowAttachments(cfg)
			if cfg.Name == "lyon" {
				cfg.Meetings.ChatFileMB = 0 // it refuses copies
			}
		})
		bob := c.visit("brest", "Bob", m.HostLink).enters("host")
		a := bob.attach(1000)
		c.holders("brest", "paris")
		bob.via("lyon").expect("attachments_off", "POST attachments", object{"size": 100})
		bob.via("lyon").downloads("attachments_off", a)

		// Brest misses the deletion, which it learns afterwards.
		c.Net.Isolate("node-brest")
		time.Sleep(3 * time.Second)
		bob.via("paris").expect("", "DELETE "+a.route, nil)
		c.holders("brest")
		c.Net.Rejoin("node-brest")
		time.Sleep(attachmentRepair)
		c.holders()
	})
}

func TestAttachmentIsUnavailableOrGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11904, allowAttachments)
		bob := c.visit("brest", "Bob", m.HostLink).enters("host")
		a := bob.via("paris").attach(1000)
		c.Net.Isolate("node-paris")
		c.Net.Isolate("node-lyon")
		bob.downloads("unavailable", a)
		time.Sleep(40 * time.Second) // gossip drops them
		bob.downloads("unavailable", a)

		// A node of v1.4.0 that was killed leaves its files directly in the directory.
		leftover := filepath.Join(c.Nodes["paris"].options.Config.DataDir, "attachments", strings.Repeat("A", 26))
		for _, name := range []string{"paris", "lyon"} {
			c.Stop(c.Nodes[name])
			c.loseChat(name)
		}
		check(t, os.MkdirAll(filepath.Dir(leftover), 0o700))
		check(t, os.WriteFile(leftover, a.content, 0o600))
		for _, name := range []string{"paris", "lyon"} {
			c.Net.Rejoin("node-" + name)
			c.Restart(c.Nodes[name])
		}
		if _, err := os.Stat(leftover); err == nil {
			t.Error("a file of v1.4.0 remains")
		}
		c.ready(3)
		bob.downloads("attachment_gone", a)
	})
}

func TestAttachmentsStayInTheirRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11905, func(cfg *config.Config) {
			allowAttachments(cfg)
			cfg.Region, cfg.RoomRegions = cfg.Name, config.RoomRegions{"meeting-*": {"brest", "paris"}}
		})
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		a := host.via("lyon").attach(500_000)
		host.via("lyon").downloads("", a)
		c.holders("brest", "paris")
		c.Stop(c.Nodes["brest"])
		time.Sleep(attachmentRepair)
		host.via("lyon").downloads("", a)
		if files := c.chatFiles("lyon"); len(files) > 0 {
			t.Errorf("a node outside the regions stores %q", files)
		}
	})
}

func TestAttachmentLimits(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11906, allowAttachments)
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		reserves := func(v *visitor, code string, size int) meetingReply {
			t.Helper()
			return v.expect(code, "POST attachments", object{"size": size})
		}
		reserves(host, "invalid", 0)
		reserves(host, "attachment_too_large", 100_000_017)
		reserves(host, "", 100_000_016)
		reserves(host.via("lyon"), "", 100_000_000)
		reserves(host.via("brest"), "attachments_full", 50_000_000) // the uploader's, on a node without their files
		for range 8 {
			reserves(c.visit("lyon", "Guest", m.GuestLink).gets("guest"), "", 99_999_990)
		}
		late := c.visit("brest", "Late", m.GuestLink).gets("guest")
		reserves(late, "attachments_full", 1000)
		other := c.visit("paris", "Other", c.createMeeting("paris", "link").HostLink).enters("host")
		kept := other.attach(1000)

		time.Sleep(5*time.Minute + 2*attachmentExpiry) // the abandoned uploads expire
		a := late.attach(1000)
		other.downloads("", kept)

		// The chunks of one participant use up no limit of another at the same address.
		neighbour := c.visit("brest", "Neighbour", m.GuestLink).enters("guest")
		late.http = &http.Client{Transport: &http.Transport{DialContext: c.Nodes["brest"].Host.DialContext}}
		defer late.http.CloseIdleConnections()
		served, code := 0, ""
		for ; code == "" && served < 1000; served++ {
			code, _ = late.transfer("GET", a.route+"?offset=0&length=1", nil)
		}
		if code != "rate_limited" || served < 200 {
			t.Errorf("error %q after %d chunks", code, served)
		}
		neighbour.http = late.http
		neighbour.downloads("", a)
		neighbour.expect("", "POST hand", object{"on": true})
	})
}

func TestAttachmentsEndWithTheMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11907, allowAttachments)
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		closes := func() {
			c.Part()
			c.waitFor(time.Minute, "the room to close", func() bool { return len(c.Status("paris").Rooms) == 0 })
		}
		host.attach(1000)
		time.Sleep(attachmentExpiry)
		c.holders("lyon", "paris")
		closes()
		time.Sleep(attachmentExpiry)
		c.holders()
		host.expect("not_started", "POST attachments", object{"size": 100})

		// Lyon has no participant, and is partitioned until the next meeting on this link has started.
		a := host.enters("host").attach(1000)
		c.Net.Isolate("node-lyon")
		closes()
		host.enters("host")
		time.Sleep(attachmentExpiry)
		c.holders("lyon")
		c.Net.Rejoin("node-lyon")
		c.ready(3)
		time.Sleep(attachmentExpiry + 5*time.Second)
		c.holders()
		host.downloads("attachment_gone", a)

		a = host.attach(1000)
		host.act("end", nil)
		host.enters("host").downloads("attachment_gone", a)
		time.Sleep(attachmentExpiry)
		c.holders()

		host.attach(1000)
		host.expect("", "DELETE ", nil)
		time.Sleep(attachmentExpiry)
		c.holders()
	})
}

// The number of a file's objects does not depend on its chunks, on whichever nodes they arrive.
func TestAttachmentInSmallChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11913, func(cfg *config.Config) {
			allowAttachments(cfg)
			cfg.Region, cfg.RoomRegions = cfg.Name, config.RoomRegions{"meeting-*": {"lyon", "paris"}}
		})
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		pages, random := []*visitor{host, host.via("lyon"), host.via("brest")}, rand.New(rand.NewPCG(1, 2))
		a := host.reserve(70_000)
		for offset := 0; offset < len(a.content); {
			end := min(offset+1+random.IntN(4000), len(a.content))
			pages[random.IntN(3)].uploads("", a, offset, end)
			offset = end
		}
		pages[2].uploads("", a, 0, 10) // a request that has arrived late
		for _, v := range pages {
			v.downloads("", a)
		}
		for _, node := range []string{"paris", "lyon"} {
			blocks, _ := filepath.Glob(filepath.Join(c.Nodes[node].options.Config.DataDir, "attachments", "blocks", "*", "0*"))
			if first, err := os.ReadFile(blocks[0]); len(blocks) != 3 || !bytes.Equal(first, a.content[:32<<10]) {
				t.Errorf("%s has %d blocks, and %d bytes in the first: %v", node, len(blocks), len(first), err)
			}
		}
	})
}

func TestAttachmentsArePacedBetweenNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 11908, time.Millisecond, allowAttachments, "paris", "lyon")
		host := c.visit("paris", "Host", c.createMeeting("paris", "link").HostLink).enters("host")
		started := time.Now()
		host.attach(5_000_000)
		if took := time.Since(started); took < 1900*time.Millisecond || took > 3*time.Second {
			t.Errorf("5 MB take %v, want 2 s at 20 Mbit/s", took)
		}
	})
}

func TestAttachmentsAreSafeFromAnotherParticipant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startWithAttachments(t, 11911, allowAttachments)
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		eve := c.visit("paris", "Eve", m.GuestLink).enters("guest")
		a := ann.attach(1 << 20)

		var wg sync.WaitGroup
		var refused atomic.Int32
		for range 20 {
			wg.Go(func() {
				if code, _ := eve.transfer("GET", a.route+"?offset=0&length=1048576", nil); code == "rate_limited" {
					refused.Add(1)
				}
			})
		}
		host.downloads("", a)
		wg.Wait()
		if refused.Load() < 10 {
			t.Errorf("%d of 20 concurrent requests are refused", refused.Load())
		}

		host.transfer("DELETE", a.route+"?sender="+eve.ownIdentity, nil)
		eve.downloads("", a)
		host.transfer("DELETE", a.route+"?sender="+ann.ownIdentity, nil)
		eve.downloads("attachment_gone", a)
	})
}

func TestRequestsForMissingBytesDelayNoOtherMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 11912, time.Millisecond, func(cfg *config.Config) {
			allowAttachments(cfg)
			cfg.BandwidthMbit = 100 // 0.4 s for a chunk
		}, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "link").HostLink).enters("host")
		eve := c.visit("paris", "Eve", c.createMeeting("paris", "link").HostLink).enters("host")
		small, own := host.attach(1000), eve.attach(1)
		started := time.Now()
		for range 50 {
			eve.transfer("GET", own.route+"?offset=0&length=1048576", nil)
			eve.transfer("GET", "attachments/"+strings.Repeat("A", 26)+"?offset=0&length=1048576", nil)
		}
		host.downloads("", small)
		if took := time.Since(started); took > 10*time.Second {
			t.Errorf("the node's download rate was charged for %v", took)
		}
	})
}

func TestAttachmentsInAnEncryptedMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 11909, 10*time.Millisecond, allowAttachments, "paris", "lyon")
		q := &adminpb.CreateMeetingRequest{Access: "link", Encrypted: true}
		m, err := c.Nodes["paris"].Node.Admin().CreateMeeting(t.Context(), q)
		check(t, err)
		time.Sleep(propagation)
		a := c.visit("paris", "Host", m.HostLink).entersEncrypted(nil).attach(1000)
		c.visit("lyon", "Ann", m.GuestLink).entersEncrypted(nil).downloads("", a)
		_, session := c.get("paris", "/m/api/session")
		wantText(t, session, `"chat_file_bytes":100000000`)
	})
}

func TestAttachmentsAreOffByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 11910, 0, enableMeetings, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "link").HostLink).enters("host")
		host.expect("attachments_off", "POST attachments", object{"size": 100})
		if _, session := c.get("paris", "/m/api/session"); strings.Contains(session, "chat_file_bytes") {
			t.Errorf("the session offers files: %s", session)
		}
	})
}
