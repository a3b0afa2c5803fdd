package media

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/clientview"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/track"
)

// offline is a participant without a peer connection.
type offline struct{ *fakeParticipant }

func (offline) Do(func()) {}

// meeting is a room with one subscriber. Each track has its own publisher, whose identity is the track's sid.
type meeting struct {
	t       *testing.T
	tracks  *Tracks
	members map[string]*roompb.Member
	version uint64
	joined  time.Time // of the next publishers
	client  *fakeParticipant
	*Subscriber
}

func newMeeting(t *testing.T) *meeting {
	m := &meeting{t: t, joined: time.Unix(1, 0), members: make(map[string]*roompb.Member), client: &fakeParticipant{
		info: &livekit.ParticipantInfo{Identity: "viewer", Permission: &livekit.ParticipantPermission{CanSubscribe: true}},
		join: &signal.Join{AutoSubscribe: true},
	}}
	m.tracks = NewTracks(new(fakeNode), new(meshpb.Room), roster.New(), nil, nil, slog.New(slog.DiscardHandler))
	m.Subscriber = m.tracks.NewSubscriber(offline{m.client}, nil, new(clientview.Client))
	return m
}

func (m *meeting) publish(source livekit.TrackSource, muted bool, sids ...string) {
	for _, sid := range sids {
		info, mime := &livekit.TrackInfo{Sid: sid, Source: source, Muted: muted, Type: livekit.TrackType_VIDEO}, "video/VP8"
		if source == livekit.TrackSource_MICROPHONE {
			info.Type, mime = livekit.TrackType_AUDIO, "audio/opus"
		}
		info.Codecs = []*livekit.SimulcastCodecInfo{{MimeType: mime}}
		m.tracks.setLocal(relay.TrackID(sid), local{track: track.New(relay.TrackID(sid), kindOf(info), mime)})
		m.members[sid] = &roompb.Member{
			Info:   &livekit.ParticipantInfo{Identity: sid, Sid: "PA_" + sid, Tracks: []*livekit.TrackInfo{info}},
			Tracks: []*roompb.TrackFacts{{Sid: sid, Mime: mime}}, Version: m.version + 1, JoinedNs: m.joined.UnixNano(),
		}
	}
	m.report()
}

func (m *meeting) leave(sid string) {
	delete(m.members, sid)
	m.report()
}

// report applies the current members to the roster and runs one room tick.
func (m *meeting) report() {
	m.version++
	all := &roompb.Roster{Version: m.version}
	for _, member := range m.members {
		all.Members = append(all.Members, member)
	}
	changes, err := m.tracks.roster.Snapshot(m.tracks.node.Self(), all)
	if err != nil {
		m.t.Fatal(err)
	}
	m.tracks.Follow(changes)
	m.AdmitWaiting()
}

// want checks the number of subscriptions whose sid starts with prefix.
func (m *meeting) want(prefix string, want int) {
	m.t.Helper()
	got := 0
	for sid := range m.subs {
		if strings.HasPrefix(string(sid), prefix) {
			got++
		}
	}
	if got != want {
		m.t.Errorf("%d subscriptions to %s*, want %d", got, prefix, want)
	}
}

func numbered(prefix string, n int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprintf("%s%03d", prefix, i))
	}
	return out
}

const (
	camera     = livekit.TrackSource_CAMERA
	microphone = livekit.TrackSource_MICROPHONE
)

func TestMutedCamerasAreDeferredInALargeMeeting(t *testing.T) {
	m := newMeeting(t)
	m.publish(microphone, true, numbered("mic", 150)...)
	m.publish(camera, true, numbered("muted", 140)...)
	m.publish(camera, false, numbered("on", 10)...)
	m.Open()
	m.want("mic", 150)
	m.want("on", 10)
	m.want("muted", deferMutedFrom-10)

	m.publish(camera, false, "muted139")
	m.want("muted139", 1)
	m.publish(camera, true, "muted139")
	m.want("muted139", 1) // stays subscribed, so unmuting again needs no negotiation

	m.Choose(&livekit.UpdateSubscription{TrackSids: []string{"muted138"}, Subscribe: true})
	m.Update()
	m.want("muted138", 1)
	if len(m.client.received) > 0 {
		t.Errorf("the client was told %v", m.client.received)
	}
}

func TestTracksWaitForASlot(t *testing.T) {
	m := newMeeting(t)
	m.Open()
	m.publish(camera, false, numbered("cam", rtc.MaxSubscriptions)...)
	m.publish(camera, false, "late")
	m.publish(microphone, false, "mic")
	m.want("late", 0)
	m.want("mic", 1)
	limited := &livekit.SubscriptionResponse{TrackSid: "late", Err: livekit.SubscriptionError_SE_UNKNOWN}
	if !slices.EqualFunc(m.client.received, []proto.Message{limited}, proto.Equal) {
		t.Errorf("the client was told %v, want %v", m.client.received, limited)
	}
	m.leave("cam100")
	m.want("late", 1)

	m.publish(livekit.TrackSource_SCREEN_SHARE, false, "screen")
	m.want("screen", 1)
	m.want("cam000", 0)
	m.publish(camera, true, "cam200")
	m.want("cam000", 1)
	m.want("cam200", 0)

	m.publish(camera, false, "gone")
	m.leave("gone")
	m.leave("screen")
	m.want("gone", 0)
}

func TestAudioGetsThroughAtTheLimit(t *testing.T) {
	m := newMeeting(t)
	m.publish(microphone, false, numbered("open", rtc.MaxSubscriptions-1)...)
	m.publish(microphone, true, numbered("muted", 10)...)
	m.Open()
	m.want("open", rtc.MaxSubscriptions-1)
	m.publish(microphone, false, "muted008") // replaces the last muted track
	m.want("muted008", 1)
	m.publish(microphone, false, "muted009")
	m.want("muted009", 0)
	m.tracks.Speaking(map[string]bool{"muted009": true})
	m.want("muted009", 1)
	m.want("", rtc.MaxSubscriptions)
}

func TestUrgentSubscription(t *testing.T) {
	m := newMeeting(t)
	m.client.join.AutoSubscribe = false
	m.publish(livekit.TrackSource_CAMERA, false, "speaker", "subscribed", "ordinary")
	m.Set(&livekit.UpdateTrackSettings{TrackSids: []string{"speaker", "subscribed", "unpublished"}, Priority: urgentPriority})
	request := func(sid string) *livekit.UpdateSubscription {
		return &livekit.UpdateSubscription{TrackSids: []string{sid}, Subscribe: true}
	}
	m.Choose(request("subscribed"))
	if m.Urgent(request("speaker")) {
		t.Error("urgent before Open, when a resuming client has not reported its m-lines")
	}
	m.Open()
	for sid, want := range map[string]bool{"speaker": true, "subscribed": false, "ordinary": false, "unpublished": false} {
		if got := m.Urgent(request(sid)); got != want {
			t.Errorf("%s: urgent is %t, want %t", sid, got, want)
		}
	}
}

func TestPublisherIsIntroducedOnlyToItsSubscribers(t *testing.T) {
	m := newMeeting(t)
	m.Open()
	m.Choose(&livekit.UpdateSubscription{TrackSids: []string{"unwanted"}})
	m.publish(microphone, true, "wanted", "unwanted")
	if !slices.Equal(m.client.introduced, []string{"wanted"}) {
		t.Errorf("introduced %q", m.client.introduced)
	}
}
