package media

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/track"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeParticipant is a Participant that records the messages sent to it.
type fakeParticipant struct {
	introduced []string
	info       *livekit.ParticipantInfo
	join       *signal.Join
	received   []proto.Message
}

func (p *fakeParticipant) Info() *livekit.ParticipantInfo { return p.info }
func (p *fakeParticipant) Join() *signal.Join             { return p.join }
func (p *fakeParticipant) Quirks() quirks.Quirk           { return quirks.Of(p.join.Client, p.join.SinglePC) }

func (p *fakeParticipant) Introduce(id string)      { p.introduced = append(p.introduced, id) }
func (p *fakeParticipant) Tell(m proto.Message)     { p.received = append(p.received, m) }
func (p *fakeParticipant) History() *roompb.History { return nil }
func (p *fakeParticipant) Record(...*roompb.Change) {}
func (p *fakeParticipant) Changed()                 {}
func (p *fakeParticipant) Do(f func())              { f() }

func (p *fakeParticipant) Answer(proto.Message, livekit.RequestResponse_Reason, string) {}

// layers returns the layers of an AddTrackRequest for the given ascending widths. It reverses them, because requests
// may list layers in any order.
func layers(widths ...uint32) (out []*livekit.VideoLayer) {
	for i, w := range widths {
		out = append(out, &livekit.VideoLayer{Quality: livekit.VideoQuality(i), Width: w, Height: w * 9 / 16})
	}
	slices.Reverse(out)
	return out
}

// A dynacast update lists every quality of every codec.
func TestSubscribedQualityUpdate(t *testing.T) {
	info := &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_VIDEO, Codecs: []*livekit.SimulcastCodecInfo{
		{MimeType: "video/VP9", Layers: layers(320, 640, 1280)}, {MimeType: "video/VP8"},
	}}
	second := &variant{info: info.Codecs[1], track: track.New("TR_1:vp8", relay.Video, "video/VP8")}
	first := &variant{info: info.Codecs[0]}
	pub := &publication{info: info, variants: []*variant{first, second}}
	first.want = relay.UpTo(0, 1) | relay.UpTo(1, 1)
	check := func(want string) {
		t.Helper()
		msg := new(livekit.SubscribedQualityUpdate)
		if err := protojson.Unmarshal([]byte(want), msg); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(msg, pub.subscribedQualities(), protocmp.Transform()); diff != "" {
			t.Error(diff)
		}
	}
	off := `[{"quality":"LOW"},{"quality":"MEDIUM"},{"quality":"HIGH"}]`
	mid := `[{"quality":"LOW","enabled":true},{"quality":"MEDIUM","enabled":true},{"quality":"HIGH"}]`
	all := `[{"quality":"LOW","enabled":true},{"quality":"MEDIUM","enabled":true},{"quality":"HIGH","enabled":true}]`
	check(`{"trackSid":"TR_1","subscribedQualities":` + mid + `,"subscribedCodecs":[{"codec":"vp9","qualities":` + mid + `},{"codec":"vp8","qualities":` + off + `}]}`)
	first.want, second.want = relay.NoLayers, relay.UpTo(0, 3)
	check(`{"trackSid":"TR_1","subscribedQualities":` + off + `,"subscribedCodecs":[{"codec":"vp9","qualities":` + off + `},{"codec":"vp8","qualities":` + all + `}]}`)
}

func TestCodecForSubscriber(t *testing.T) {
	sid := "TR_1"
	m := &roster.Member{Member: new(roompb.Member)}
	info := &livekit.TrackInfo{Sid: sid, Type: livekit.TrackType_VIDEO}
	for i, mime := range []string{"video/AV1", "video/VP8"} {
		id := sid
		if i > 0 {
			id = string(backupID(sid, mime))
		}
		info.Codecs = append(info.Codecs, &livekit.SimulcastCodecInfo{MimeType: mime, Layers: layers(320, 640)})
		m.Tracks = append(m.Tracks, &roompb.TrackFacts{Sid: id, Mime: mime})
	}
	for _, tt := range []struct {
		name    string
		refused []string
		lacks   bool // the dependency descriptor
		mode    livekit.VideoLayer_Mode
		browser string
		alone   bool // the track has no backup codec
		want    relay.TrackID
		spatial uint8
	}{
		{name: "the first", want: "TR_1", spatial: 2},
		{name: "refused", refused: []string{"video/av1"}, want: "TR_1:vp8", spatial: 2},
		{name: "both refused", refused: []string{"video/av1", "video/vp8"}},
		{name: "browser cannot decode upper AV1 layers", lacks: true, want: "TR_1:vp8", spatial: 2},
		{name: "SVC for Firefox", lacks: true, browser: "firefox", want: "TR_1:vp8", spatial: 2},
		{
			name: "simulcast for Firefox", lacks: true, browser: "firefox",
			mode: livekit.VideoLayer_ONE_SPATIAL_LAYER_PER_STREAM, want: "TR_1", spatial: 2,
		},
		{name: "lowest layer without a backup", lacks: true, alone: true, want: "TR_1"},
		{name: "simulcast without a backup", lacks: true, alone: true, mode: livekit.VideoLayer_ONE_SPATIAL_LAYER_PER_STREAM, want: "TR_1", spatial: 2},
	} {
		join := &signal.Join{Client: &livekit.ClientInfo{Browser: tt.browser}, SinglePC: true}
		s := &Subscriber{p: &fakeParticipant{join: join}, refused: make(map[string]bool), lacksDescriptor: tt.lacks}
		info.Codecs[0].VideoLayerMode = tt.mode
		for _, mime := range tt.refused {
			s.refused[mime] = true
		}
		listed := info
		if tt.alone {
			listed = &livekit.TrackInfo{Sid: sid, Type: info.Type, Codecs: info.Codecs[:1]}
		}
		id, codec := s.codecFor(m, listed)
		if id != tt.want || (codec == nil) != (tt.want == "") {
			t.Errorf("%s: %q %v, want %q", tt.name, id, codec, tt.want)
			continue
		}
		if spatial, _ := s.layers(listed, codec, nil); codec != nil && spatial != tt.spatial {
			t.Errorf("%s: up to layer %d, want %d", tt.name, spatial, tt.spatial)
		}
	}
}

// Every advertised codec can be requested by name.
func TestEnabledMime(t *testing.T) {
	if Codecs[0].Mime != "video/VP8" {
		t.Errorf("clients fall back to %s", Codecs[0].Mime)
	}
	for _, mime := range rtc.Codecs() {
		kind := livekit.TrackType_VIDEO
		if mime[:5] == "audio" {
			kind = livekit.TrackType_AUDIO
		}
		for _, name := range []string{mime, shortCodec(mime)} {
			if got := enabledCodec(Codecs, kind, name); got != mime {
				t.Errorf("%s is taken for %s", name, got)
			}
		}
	}
}

func TestRecorderIsOfferedTheSubscribersCodec(t *testing.T) {
	tracks := &Tracks{node: new(fakeNode)}
	tracks.setLocal("TR_1:vp8", local{track: track.New("TR_1:vp8", relay.Video, "video/VP8")})
	m := &roster.Member{Node: tracks.node.Self(), Member: new(roompb.Member)}
	for name, tt := range map[string]struct {
		mid      string
		policy   livekit.BackupCodecPolicy
		recorded int
		want     string
	}{
		"backup not sent":         {},
		"regression":              {mid: "2", want: "TR_1:vp8"},
		"both codecs are sent":    {mid: "2", policy: livekit.BackupCodecPolicy_SIMULCAST},
		"backup already recorded": {mid: "2", recorded: 1},
	} {
		info := &livekit.TrackInfo{
			Sid: "TR_1", Type: livekit.TrackType_VIDEO, BackupCodecPolicy: tt.policy,
			Codecs: []*livekit.SimulcastCodecInfo{
				{MimeType: "video/VP9", Mid: "1"},
				{MimeType: "video/VP8", Mid: tt.mid},
			},
		}
		got := ""
		if backup := tracks.recordableBackup(m, info, tt.recorded); backup != nil {
			got = backup.Info.Sid
		}
		if got != tt.want || info.Sid != "TR_1" {
			t.Errorf("%s: the backup of %s is %q, want %q", name, info.Sid, got, tt.want)
		}
	}
}
