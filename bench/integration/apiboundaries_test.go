package integration

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/config"
	"maille/proto/livekit"
)

// clearRefusals are the Twirp codes that tell a caller what is wrong with a request.
var clearRefusals = []string{
	"invalid_argument", "malformed", "out_of_range", "not_found", "already_exists", "failed_precondition",
	"permission_denied", "resource_exhausted", "unimplemented",
}

// probe sends mutated requests to a stage, next to a meeting that must not notice.
type probe struct {
	*stage
	root     string // contains the recording directory, deep enough for any path traversal
	listener *Client
	heard    string // the SID of the track that listener receives

	pending           []string // describes the requests since the last call of finish
	accepted, refused int
}

const recordingsPath = "a/b/c/d/recordings"

func newProbe(t *testing.T) *probe {
	p := &probe{root: t.TempDir()}
	c := StartWith(t, 34, time.Millisecond, func(cfg *config.Config) {
		enableSIP(cfg)
		enableRTMP(cfg)
		cfg.Record.Dir, cfg.Capacity.Encoders = filepath.Join(p.root, recordingsPath, cfg.Name), 100
	}, "paris", "lyon")
	p.stage = c.stage(apiKey)
	p.heard = c.Join("paris", "bystanders"+stageSuffix, "cleo").PublishAudio(20).Info.Sid
	p.listener = c.Join("lyon", "bystanders"+stageSuffix, "dan")
	p.listener.More(p.heard, 10)
	p.listener.Track(p.heard).Longest.Store(0)
	return p
}

// drive sends the selected mutations of a valid request, and lets those that are accepted run, batch at a time.
func (p *probe) drive(method string, valid func() proto.Message, batch int, selected func(mutation) bool) {
	p.restore()
	accepted, refused := p.accepted, p.refused
	defer func() { p.t.Logf("%s: %d accepted, %d refused", method, p.accepted-accepted, p.refused-refused) }()
	base := valid()
	for _, m := range mutationsOf(base.ProtoReflect().Descriptor()) {
		if !selected(m) {
			continue
		}
		if base == nil {
			base = valid()
		}
		request := proto.Clone(base)
		if m.apply(p.stage, request); proto.Equal(request, base) {
			continue
		}
		what := fmt.Sprintf("%s with %s", method, m)
		r := p.post(p.key, method, request)
		if p.judge(what, r); r.code != "" {
			p.refused++
			continue
		}
		p.accepted++
		if base, p.pending = nil, append(p.pending, what); len(p.pending) >= batch {
			p.finish(method)
		}
	}
	p.finish(method)
}

func (p *probe) judge(what string, r reply) {
	switch {
	case r.code == "" || slices.Contains(clearRefusals, r.code) && r.message != "":
	case r.code == "canceled" && strings.HasPrefix(r.message, "RpcError 1502"): // the request set a short timeout
	case r.code == "canceled" && strings.HasSuffix(r.message, "did not respond"): // SIP 408: the mock carrier has only UDP
	default:
		p.t.Errorf("%s: %v", what, r)
	}
}

// finish lets the accepted requests take effect, checks their outcome, and undoes them.
func (p *probe) finish(method string) {
	what := strings.Join(p.pending, ", ")
	failedBefore := p.t.Failed()
	defer func() {
		if p.pending = nil; p.t.Failed() && !failedBefore {
			p.t.Logf("the first failure followed %s", what)
		}
	}()
	service, _, _ := strings.Cut(method, "/")
	switch service {
	case "AgentDispatchService":
		p.finishDispatches()
	case "Egress":
		p.run()
	case "Ingress":
		p.finishIngresses()
	case "SIP":
		p.finishCalls(func(call string, r reply) { p.judge(call+" after "+what, r) })
	}
	p.finishRooms()
	for _, e := range p.finishRecordings() {
		if e.Status == livekit.EgressStatus_EGRESS_FAILED {
			p.t.Errorf("a recording was accepted and then failed: %.300q\nrequest: %.700v", e.Error, e.Request)
		}
	}
	p.restore()
}

// checkContainment checks that the bystanders lost nothing and that no file was written to the wrong place.
func (p *probe) checkContainment() {
	p.t.Logf("in total: %d accepted, %d refused, %d phone participants", p.accepted, p.refused, p.phones)
	p.listener.Stays()
	p.listener.More(p.heard, 10)
	if r := p.listener.Track(p.heard); !p.ffmpeg && (r.Gaps.Load() > 0 || time.Duration(r.Longest.Load()) > 100*time.Millisecond) {
		p.t.Errorf("the bystanders lost %d packets, and waited up to %v for one", r.Gaps.Load(), time.Duration(r.Longest.Load()))
	}
	check(p.t, fs.WalkDir(os.DirFS(p.root), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !strings.HasPrefix(path, recordingsPath+"/paris/") && !strings.HasPrefix(path, recordingsPath+"/lyon/") {
			p.t.Errorf("a file is outside record.dir: %s", path)
		}
		return nil
	}))
}

// leakTolerance is the number of goroutines that pools and caches may add. A leak per request adds more.
const leakTolerance = 20

// checkLeaks waits for the number of goroutines to return to what it was.
func (p *probe) checkLeaks(before int) {
	for deadline := time.Now().Add(5 * time.Minute); runtime.NumGoroutine() > before+leakTolerance; time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			var stacks strings.Builder
			_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
			p.t.Fatalf("%d goroutines, up from %d:\n%.5000s", runtime.NumGoroutine(), before, &stacks)
		}
	}
}

// sample returns a selection of mutations. It has each value of each field once, even if several paths lead to that
// field. Of the many text values, it has one in oneIn.
func sample(oneIn uint32) func(method string, m mutation) bool {
	seen := make(map[string]bool)
	return func(method string, m mutation) bool {
		f := m.field()
		id := string(f.FullName()) + m.value
		if len(m.path) == 1 { // methods can share a request type
			id += method
		}
		if seen[id] || m.deprecated() {
			return false
		}
		seen[id] = true
		return f.Kind() != protoreflect.StringKind && !f.IsMap() || crc32.ChecksumIEEE([]byte(id))%oneIn == 0
	}
}

// Every field of every API method is driven through its boundary values, and accepted requests take effect. Each
// request gets a result or a clear refusal, and affects nobody else. The nodes have no ffmpeg, which needs real time.
// Unless fasttest.Full, only the valid request of each method is sent.
func TestAPIBoundaries(t *testing.T) {
	withoutDNS(t)
	t.Setenv("PATH", "")
	var methods []string
	synctest.Test(t, func(t *testing.T) { methods = StartWith(t, 34, 0, enableSIP, "lyon").methods() })
	groups, oneIn := map[string][]string{"sample": methods}, uint32(24)
	if exhaustive {
		groups, oneIn = make(map[string][]string), 1
		for _, method := range methods {
			groups[method] = []string{method}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, selected := newProbe(t), sample(oneIn)
				go p.worker("lyon", agentName, false).acceptAll()
				p.createTrunks()
				p.restore()
				before := runtime.NumGoroutine()
				for _, method := range groups[name] {
					valid := func() proto.Message { return p.validRequest(method) }
					if r := p.post(p.key, method, valid()); r.code != refusedWithoutFFmpeg[method] {
						t.Errorf("the valid request for %s: %v", method, r)
					}
					p.finish(method)
					batch := 1
					if strings.HasPrefix(method, "Egress/") {
						batch = 16
					}
					// A sample leaves shared fields to a method that uses them.
					if exhaustive || fasttest.Full() && refusedWithoutFFmpeg[method] == "" {
						p.drive(method, valid, batch, func(m mutation) bool { return selected(method, m) })
					}
				}
				p.checkContainment()
				p.checkLeaks(before)
			})
		})
	}
}

// The same for the recordings that need ffmpeg, with real media in real time. By default, it sets each number to 1.
func TestAPIBoundariesWithFFmpeg(t *testing.T) {
	fasttest.OnlyIfFull(t)
	encoded.Need(t)
	withoutDNS(t)
	const composite, participant = "Egress/StartRoomCompositeEgress", "Egress/StartParticipantEgress"
	type run struct {
		method, field string // field is the top-level field to mutate, or "" for all
	}
	runs, selected := []run{{composite, ""}}, func(m mutation) bool {
		return m.value == "1" && m.field().Kind() != protoreflect.EnumKind && !m.deprecated()
	}
	if exhaustive {
		runs = []run{{participant, "advanced"}, {participant, "file_outputs"}, {"Egress/StartEgress", "media"}, {"Egress/UpdateLayout", "layout"}, {"Egress/UpdateStream", "add_output_urls"}}
		for _, field := range []string{"layout", "audio_only", "video_only", "audio_mixing", "preset", "advanced", "stream_outputs", "segment_outputs", "image_outputs"} {
			runs = append(runs, run{composite, field})
		}
		selected = func(m mutation) bool { // TestAPIBoundaries covers the fields of S3Upload
			return m.field().ContainingMessage().Name() != "S3Upload"
		}
	}
	for _, r := range runs {
		t.Run(r.method+"/"+r.field, func(t *testing.T) {
			p := newProbe(t)
			p.useRealMedia(t)
			p.drive(r.method, func() proto.Message {
				if r.method == composite {
					return p.compositeRequest()
				}
				request := p.validRequest(r.method)
				if q, ok := request.(*livekit.ParticipantEgressRequest); ok {
					q.FileOutputs[0].FileType = livekit.EncodedFileType_MP4
				}
				return request
			}, 8, func(m mutation) bool { return (r.field == "" || string(m.path[0].Name()) == r.field) && selected(m) })
			p.checkContainment()
			if r.method == composite && p.streams.Load() == 0 {
				t.Error("no stream reached the RTMP server")
			}
		})
	}
}

// useRealMedia makes ann publish media that ffmpeg can decode. Each run plays the same clip, from its keyframe.
func (s *stage) useRealMedia(t *testing.T) {
	const length = 2 * time.Second
	audio, video := encoded.Make(t, webrtc.MimeTypeOpus, length), encoded.MakeSize(t, webrtc.MimeTypeVP8, length, "160x90", "100k")
	var tracks []func()
	s.ffmpeg = true
	s.publish = func() {
		tracks = []func(){publish(s.ann, webrtc.MimeTypeOpus, audio), publish(s.ann, webrtc.MimeTypeVP8, video)}
		s.run()
		ann := must[livekit.ParticipantInfo](s, s.key, "RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: s.room, Identity: "ann"})
		for _, track := range ann.Tracks {
			if track.Type == livekit.TrackType_AUDIO {
				s.audio = track.Sid
			}
		}
	}
	last := time.Now()
	s.run = func() {
		for rate, clip := range map[float64][]encoded.Packet{48_000: audio, 90_000: video} {
			ticks := uint32(time.Since(last).Seconds() * rate)
			for _, p := range clip {
				p.SequenceNumber += uint16(len(clip))
				p.Timestamp += ticks
			}
		}
		last = time.Now()
		play(tracks...)()
	}
}
