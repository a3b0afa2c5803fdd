package meet

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/egress/storage"
	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/room/events"
	"maille/node/store/storetest"
	filespb "maille/proto/files"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
)

var yearSnapshot = flag.String("year", "", "runs TestYear at full size, and writes a snapshot of its final state to this file")

// The example of docs/capacity.md, which spreads 200,000 users over the directory's 10,000 shards.
const (
	allShards        = 10_000
	usersPerShard    = 20
	meetingsPerShard = 3.5 // on a working day
	busyHours        = 5
	guestsPerMeeting = 33_000.0 / 7000

	// One meeting in so many has a new link, a transcript with minutes, or a recording.
	newLinkShare, transcriptShare, recordingShare = 4, 10, 50
	// quotaShare is how much of any quota the example may use.
	quotaShare = 0.7
)

// organisation drives the meeting service, the file service and the store. Raft, rooms and sign-in are fakes.
type organisation struct {
	*fixture
	net            *clustertest.Network
	random         *rand.Rand
	standing       []string // the ID of each user's regular meeting
	held, finished int
	peaks          map[string]float64 // the largest used share of each quota
}

// The users of some shards hold meetings until the oldest links have been expiring for weeks. Shards do not affect each other,
// so that state is then copied to the others, for a working day with all users.
func TestYear(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	cfg := config.Default()
	withProvider(&cfg)
	cfg.DataDir = t.TempDir()
	sampled, shards := 20, allShards
	if *yearSnapshot == "" {
		sampled, shards, cfg.Meetings.ExpiryDays, cfg.Meetings.RecordingRetentionDays = 4, 20, 21, 7
	}
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(100 * 365 * day) // the virtual clock starts in 2000, and a real node must not find the snapshot expired
		o := &organisation{net: storetest.Network(t), random: rand.New(rand.NewPCG(59, 0)), peaks: make(map[string]float64)}
		o.age(t, cfg, sampled)
		o.replicate(sampled, shards)
		o.fixture = start(t, o.net.Add("a"), cfg)
		defer o.stop()
		for hour := range busyHours {
			o.busyHour(int(float64(shards) * meetingsPerShard / busyHours))
			var memory runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&memory)
			t.Logf("hour %d: %d MiB of heap", hour+1, memory.HeapAlloc>>20)
		}
		for _, u := range o.deps.Store.Usage() {
			share := o.peaks[u.Prefix] * allShards / float64(shards)
			t.Logf("%-24s %7d entries, %3d MiB, at most %2.0f%% of the quota", u.Name, u.Entries, u.Bytes>>20, 100*share)
			if share > quotaShare {
				t.Errorf("%s need %.0f%% of their quota", u.Name, 100*share)
			}
		}
		if *yearSnapshot != "" {
			o.must(os.WriteFile(*yearSnapshot, o.deps.Store.Snapshot().Encode(), 0o600))
		}
	})
}

func (o *organisation) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

// age restarts the services every day, because their timers would take hours of CPU time to tick through a year.
func (o *organisation) age(t *testing.T, cfg config.Config, shards int) {
	var stored, onDisk []int // by day
	expiry := int(cfg.Meetings.ExpiryDays)
	level := (expiry/7 + 2) * 7
	last := level + (expiry/56+1)*7
	for d := 0; d <= last; d++ {
		morning := time.Now()
		o.fixture = start(t, o.net.Add("a"), cfg)
		for n := 0; len(o.standing) < shards*usersPerShard; n++ {
			user := fmt.Sprintf("%019d", n)
			if sum := sha256.Sum256([]byte("id-" + user)); binary.BigEndian.Uint64(sum[:])%allShards < uint64(shards) {
				o.standing = append(o.standing, o.newLink(user).Id)
			}
		}
		for n := 0; d%7 < 5 && n < int(float64(shards)*meetingsPerShard); n++ {
			o.finish(o.begin())
		}
		o.opts.Files.Start()
		for turn := range day / directory.PurgeInterval {
			o.purge(morning.Add(turn * directory.PurgeInterval))
		}
		time.Sleep(90 * time.Second) // the store and the files expire
		found, _ := filepath.Glob(filepath.Join(storage.DefaultDir(cfg), "*/*/*"))
		stored, onDisk = append(stored, len(o.deps.Store.Snapshot().Encode())), append(onDisk, len(found))
		if d%91 == 0 || d == level || d == last {
			t.Logf("day %3d: %d MiB in the store, %d files (scaled to all users)", d, stored[d]*allShards/shards>>20, onDisk[d]*allShards/shards)
		}
		o.stop()
		o.net.Stop("a")
		time.Sleep(time.Until(morning.Add(day)))
	}
	// Without expiry, both would grow in proportion to the time.
	allowed := 1 + float64(last-level)/float64(level)/2
	if float64(stored[last]) > allowed*float64(stored[level]) || float64(onDisk[last]) > allowed*float64(onDisk[level]) {
		t.Errorf("from day %d to %d, the store grew from %d to %d bytes, and the disk from %d to %d files", level, last, stored[level], stored[last], onDisk[level], onDisk[last])
	}
}

// replicate copies the state of the first shards to the others, and gives every user an entry the size of a sign-in session.
func (o *organisation) replicate(sampled, shards int) {
	sample, standing := o.deps.Store.Snapshot(), o.standing
	for first := 0; first < shards; first += sampled {
		write := new(meshpb.WriteEntries)
		shift := func(id string) string {
			var shard int
			_, _ = fmt.Sscanf(id, "%4d", &shard)
			return fmt.Sprintf("%04d%s", shard+first, id[4:])
		}
		for e := range sample.EntriesUnder("meet/shard/") {
			e, shard := proto.CloneOf(e), new(meetpb.Shard)
			o.must(proto.Unmarshal(e.Value, shard))
			for _, m := range shard.Meetings {
				m.Id, m.Owner = shift(m.Id), "id-"+shift(strings.TrimPrefix(m.Owner, "id-"))
			}
			e.Key = "meet/shard/" + shift(strings.TrimPrefix(e.Key, "meet/shard/"))
			e.Value, _ = proto.Marshal(shard)
			write.Entries = append(write.Entries, e)
		}
		for e := range sample.EntriesUnder("file/") {
			if e = proto.CloneOf(e); first > 0 {
				e.Key = fmt.Sprintf("file/%04x%s", first, e.Key[len("file/0000"):])
				write.Entries = append(write.Entries, e)
			}
		}
		for _, id := range standing {
			if first > 0 {
				o.standing = append(o.standing, shift(id))
			}
			key := fmt.Sprintf("signin/%.20x", sha256.Sum256([]byte(shift(id))))
			write.Entries = append(write.Entries, &meshpb.Entry{Key: key, Value: make([]byte, 24), ExpiresMs: math.MaxInt64})
		}
		if res := o.net.Apply(&meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}}); res.Error != nil {
			o.t.Fatal(res.Error)
		}
	}
}

func (o *organisation) newLink(user string) *meetpb.Meeting {
	return o.api.Directory.Get(o.expect("", "user="+user, "POST", `{"title":"Comité de pilotage du projet"}`).ID)
}

func (o *organisation) host(m *meetpb.Meeting, method, route, body string) reply {
	return o.expect("", "user="+strings.TrimPrefix(m.Owner, "id-"), method+" /"+m.Id+route, body)
}

// begin lets the users take turns to host.
func (o *organisation) begin() *meetpb.Meeting {
	o.held++
	m := o.api.Directory.Get(o.standing[o.held%len(o.standing)])
	o.must(o.postponeExpiry(o.t.Context(), m))
	if o.random.IntN(newLinkShare) == 0 {
		m = o.newLink(strings.TrimPrefix(m.Owner, "id-"))
	}
	o.host(m, "POST", "/join", "")
	return m
}

func (o *organisation) finish(m *meetpb.Meeting) {
	store := func(kind filespb.Kind, extensions ...string) {
		o.must(o.opts.Files.Admit(directory.RoomName(m.Id)))
		for _, extension := range extensions {
			d := files.Draft{Room: directory.RoomName(m.Id), Group: fmt.Sprintf("TX_%012d", o.held), Kind: kind, Extension: extension}
			_, _, err := o.opts.Files.Write(o.t.Context(), d, []byte("content"))
			o.must(err)
		}
	}
	if o.finished++; o.finished%transcriptShare == 0 {
		store(filespb.Kind_TRANSCRIPT, "json", "vtt", "md")
		store(filespb.Kind_MINUTES, "json", "md")
	}
	if o.finished%recordingShare == 0 {
		store(filespb.Kind_RECORDING, "mp4")
	}
	if o.finished%5 == 0 {
		o.host(m, "POST", "/lock", `{"on":true}`)
		o.host(m, "POST", "/end", "")
	}
	o.observe(&livekit.WebhookEvent{Event: events.RoomFinished, Room: &livekit.Room{Name: directory.RoomName(m.Id), Sid: fmt.Sprintf("RM_%012d", o.finished)}})
}

// busyHour lets all guests arrive at the same instant. Each host presses "Admit all" once.
func (o *organisation) busyHour(count int) {
	end := time.Now().Add(time.Hour)
	meetings, passes, lists := make([]*meetpb.Meeting, count), make([][]string, count), make([][]rights.Attendee, count)
	for i := range meetings {
		meetings[i] = o.begin()
	}
	for i, m := range meetings {
		for range int(float64(i+1)*guestsPerMeeting) - int(float64(i)*guestsPerMeeting) {
			knock := o.expect("", "", "POST /"+m.Id+"/join", fmt.Sprintf(`{"link":%q,"name":"Guest of the meeting"}`, directory.LinkKey(m)))
			if passes[i] = append(passes[i], knock.Pass); knock.Reason != "approval" {
				o.t.Fatalf("a guest of meeting %d is told %q", i, knock.Reason)
			}
		}
		for _, w := range o.host(m, "GET", "/state", "").Waiting {
			lists[i] = append(lists[i], w.ID)
		}
	}
	o.measure()
	for i, m := range meetings {
		body, _ := json.Marshal(map[string]any{"ids": lists[i]})
		o.host(m, "POST", "/admit", string(body))
		for _, pass := range passes[i] {
			if o.expect("", "Bearer "+pass, "POST /"+m.Id+"/join", "").Token == "" {
				o.t.Fatalf("a guest of meeting %d is still waiting", i)
			}
		}
	}
	o.measure()
	time.Sleep(time.Until(end))
	for _, m := range meetings {
		o.finish(m)
	}
	if o.measure(); o.entries("meet/admitted/")+o.entries("meet/waiting/") > 0 {
		o.t.Errorf("%d admissions and %d knocks outlive their meetings", o.entries("meet/admitted/"),
			o.entries("meet/waiting/"))
	}
}

func (o *organisation) measure() {
	for _, u := range o.deps.Store.Usage() {
		share := float64(u.Bytes) / float64(u.MaxBytes)
		if u.Prefix != "meet/shard/" { // the number of shards is fixed
			share = max(share, float64(u.Entries)/float64(u.MaxEntries))
		}
		o.peaks[u.Prefix] = max(o.peaks[u.Prefix], share)
	}
}
