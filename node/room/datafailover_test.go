package room

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/node/room/data"
	"maille/node/room/quirks"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
)

// arrive resumes ann's session from another node, with nothing but her token.
func (s *testRoom) arrive(sdk livekit.ClientInfo_SDK, token auth.Session, state *livekit.SyncState) *clientSocket {
	token.Room, token.Sid, token.Version = "RM_1", "PA_ann", 1
	d := s.join("ann", func(j *signal.Join) {
		j.Reconnect, j.ParticipantSid, j.Claims.Session = true, "PA_ann", &token
		j.Client = &livekit.ClientInfo{Sdk: sdk, Protocol: 17}
	})
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: state}}
	synctest.Wait()
	return d
}

func (s *testRoom) sessionOf(identity string) (session *auth.Session) {
	synctest.Wait()
	_ = s.room.call(func() { session = s.room.local[identity].Current().Session })
	return session
}

// publishData adds a participant with n data tracks, and returns their sids.
func (s *testRoom) publishData(identity string, n int) []string {
	d := s.join(identity)
	for i := range n {
		d.requests <- publishRequest(uint32(i+1), fmt.Sprint("track ", i))
	}
	return s.sessionOf(identity).DataTracks
}

func TestMovedPublisherKeepsDataTracks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		bobs := s.publishData("bob", 1)[0]
		ann := s.arrive(livekit.ClientInfo_PYTHON, auth.Session{DataTracks: []string{"DTR_own"}}, &livekit.SyncState{
			PublishDataTracks: []*livekit.PublishDataTrackResponse{
				{Info: &livekit.DataTrackInfo{PubHandle: 1, Name: "pose", Sid: "DTR_own"}},
				{Info: &livekit.DataTrackInfo{PubHandle: 2, Name: "copy", Sid: "DTR_own"}},
				{Info: &livekit.DataTrackInfo{PubHandle: 3, Name: "foreign", Sid: bobs}},
			},
		})
		sids := s.sessionOf("ann").DataTracks
		if len(sids) != 3 || sids[0] != "DTR_own" || sids[1] == "DTR_own" || sids[2] == bobs {
			t.Errorf("the sids are %q, want DTR_own and two new ones", sids)
		}
		if ann.count(isPublished) > 0 {
			t.Error("the node confirmed a track again, which makes the SDK drop it")
		}
	})
}

func TestMovedFollowerKeepsSubscriptions(t *testing.T) {
	for name, tt := range map[string]struct {
		sdk     livekit.ClientInfo_SDK
		choices func(sids []string) map[string]int64
		want    int
	}{
		"one": {
			livekit.ClientInfo_JS,
			func(s []string) map[string]int64 { return map[string]int64{s[0]: 5} }, 1,
		},
		"none": {
			livekit.ClientInfo_PYTHON,
			func([]string) map[string]int64 { return map[string]int64{} }, 0,
		},
		"too many": {
			livekit.ClientInfo_JS,
			func([]string) map[string]int64 { return map[string]int64{data.AllTracks: 0} }, 2,
		},
		"program from 1.3.0": {livekit.ClientInfo_PYTHON, func([]string) map[string]int64 { return nil }, 2},
		"browser from 1.3.0": {livekit.ClientInfo_JS, func([]string) map[string]int64 { return nil }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulatedRoom(t)
				choices := tt.choices(s.publishData("bob", 2))
				ann := s.arrive(tt.sdk, auth.Session{DataChoices: choices}, new(livekit.SyncState))
				next := s.sessionOf("ann").DataChoices
				if next == nil || len(next) != tt.want || name == "one" && !maps.Equal(next, choices) {
					t.Errorf("the next token has %v, want %d subscriptions", next, tt.want)
				}
				if tt.want > 0 && ann.count(isHandles(tt.want)) == 0 {
					t.Errorf("the client did not get %d handles", tt.want)
				}
			})
		})
	}
}

// Subscriptions to tracks that have ended make room for current ones, and too many of those are summarised.
func TestTokenLimitsDataSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		ann := s.join("ann")
		subscribe := func(sids ...string) map[string]int64 {
			u := new(livekit.UpdateDataSubscription)
			for _, sid := range sids {
				u.Updates = append(u.Updates, &livekit.UpdateDataSubscription_Update{TrackSid: sid, Subscribe: true})
			}
			ann.requests <- &livekit.SignalRequest{
				Message: &livekit.SignalRequest_UpdateDataSubscription{UpdateDataSubscription: u},
			}
			return s.sessionOf("ann").DataChoices
		}
		subscribe("DTR_ended")
		subscribe(s.publishData("bob", 32)...)
		if got := subscribe(s.publishData("cam", 32)...); len(got) != 64 {
			t.Errorf("the token has %d subscriptions, want 64", len(got))
		}
		if got := subscribe(s.publishData("dan", 1)...); !maps.Equal(got, map[string]int64{data.AllTracks: 0}) {
			t.Errorf("the token has %v, want all tracks", got)
		}
	})
}

// The Rust core keeps its table of handles when it rejoins, and loses a track if the new handles overlap with it.
func TestSessionsStartWithDifferentHandles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.publishData("bob", 1)
		first := make(map[uint32]bool)
		for range 4 { // enough to rule out a coincidence
			ann := s.join("ann", func(j *signal.Join) { j.AutoSubscribeData = true })
			for handle := range ann.await(t, "handles", isHandles(1)).GetDataTrackSubscriberHandles().SubHandles {
				first[handle] = true
			}
		}
		if len(first) == 1 {
			t.Errorf("every session got the handle %v", first)
		}
	})
}

func TestOmittedDataTrackChannel(t *testing.T) {
	state := &livekit.SyncState{DataChannels: []*livekit.DataChannelInfo{
		{Label: "_lossy", Id: 2},
		{Label: "_reliable", Id: 0},
		{Label: "_lossy", Id: 3, Target: livekit.SignalTarget_SUBSCRIBER},
		{Label: "_data_track", Id: 9, Target: livekit.SignalTarget_SUBSCRIBER},
	}}
	for _, tt := range []struct {
		sdk    livekit.ClientInfo_SDK
		target livekit.SignalTarget
		want   map[rtc.Channel]uint16
	}{
		{
			livekit.ClientInfo_PYTHON, livekit.SignalTarget_PUBLISHER,
			map[rtc.Channel]uint16{rtc.Reliable: 0, rtc.Lossy: 2, rtc.DataTrack: 4},
		},
		{
			livekit.ClientInfo_PYTHON, livekit.SignalTarget_SUBSCRIBER,
			map[rtc.Channel]uint16{rtc.Lossy: 3, rtc.DataTrack: 9},
		},
		{
			livekit.ClientInfo_SWIFT, livekit.SignalTarget_PUBLISHER,
			map[rtc.Channel]uint16{rtc.Reliable: 0, rtc.Lossy: 2},
		},
	} {
		if got := channelsOf(state, tt.target, quirks.Of(&livekit.ClientInfo{Sdk: tt.sdk}, false)); !maps.Equal(got,
			tt.want) {
			t.Errorf("%s, %s: got %v, want %v", tt.sdk, tt.target, got, tt.want)
		}
	}
}

// From protocol 18, the Rust core creates its channels with fixed stream IDs, which are consecutive.
func TestOmittedNegotiatedDataTrackChannel(t *testing.T) {
	state := &livekit.SyncState{DataChannels: []*livekit.DataChannelInfo{{Label: "_lossy", Id: 101}, {Label: "_reliable", Id: 100}}}
	q := quirks.Of(&livekit.ClientInfo{Sdk: livekit.ClientInfo_PYTHON, Protocol: 18}, true)
	want := map[rtc.Channel]uint16{rtc.Reliable: 100, rtc.Lossy: 101, rtc.DataTrack: 102}
	if got := channelsOf(state, livekit.SignalTarget_PUBLISHER, q); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// Ann receives the first of Bob's tracks. Her request for the second was lost with her socket.
func TestLostDataRequestIsRepeated(t *testing.T) {
	for sdk, wantAlias := range map[livekit.ClientInfo_SDK]bool{
		livekit.ClientInfo_PYTHON: true,
		livekit.ClientInfo_SWIFT:  false,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulatedRoom(t)
			sids := s.publishData("bob", 2)
			ann := s.resumeAnn(sdk)
			subscribe := func(sid string) {
				u := &livekit.UpdateDataSubscription{
					Updates: []*livekit.UpdateDataSubscription_Update{{TrackSid: sid, Subscribe: true}},
				}
				ann.requests <- &livekit.SignalRequest{
					Message: &livekit.SignalRequest_UpdateDataSubscription{UpdateDataSubscription: u},
				}
			}
			subscribe(sids[0])
			time.Sleep(quirks.ResumeSettleTime - tickInterval)
			if got := dataTrackHistory(ann, "bob"); len(got) != 1 {
				t.Errorf("%v: Bob's tracks changed during the resume: %v", sdk, got)
			}
			time.Sleep(3 * quirks.ResumeSettleTime)
			want := [][]string{sids}
			if wantAlias {
				want = append(want, []string{sids[0], sids[1] + ".alias"}, sids)
			}
			if got := dataTrackHistory(ann, "bob"); !slices.EqualFunc(got, want, slices.Equal) {
				t.Errorf("%v: Bob's tracks were %v, want %v", sdk, got, want)
			}
			subscribe(sids[1] + ".alias")
			subscribe(sids[1])
			if got := s.sessionOf("ann").DataChoices; !maps.Equal(got, map[string]int64{sids[0]: 0, sids[1]: 0}) {
				t.Errorf("%v: the token has %v, want only the real sids", sdk, got)
			}
		})
	}
}

// dataTrackHistory returns the successive lists of a publisher's data track sids that a client has been sent.
func dataTrackHistory(d *clientSocket, identity string) (lists [][]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range d.received {
		for _, info := range m.GetUpdate().GetParticipants() {
			if info.Identity != identity {
				continue
			}
			var sids []string
			for _, t := range info.DataTracks {
				sids = append(sids, t.Sid)
			}
			lists = append(lists, sids)
		}
	}
	return slices.CompactFunc(lists, slices.Equal)
}
