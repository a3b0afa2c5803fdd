package link

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/relay"
	"maille/relay/track"

	linkpb "maille/proto/link"
	"maille/proto/oneof"
)

// drain returns the queued messages in the order in which they would be written.
func drain(q *controlQueue) (out []*linkpb.Control) {
	for slots, ok := q.pop(); ok; slots, ok = q.pop() {
		out = append(out, slices.DeleteFunc(slots[:], func(c *linkpb.Control) bool { return c == nil })...)
	}
	return out
}

func TestControlMessagesAreCoalesced(t *testing.T) {
	type list = []proto.Message
	x, y := &linkpb.TrackRef{Id: "TR_x"}, &linkpb.TrackRef{Id: "TR_y"}
	seqs := func(from, to uint32) (out []uint32) {
		for ; from < to; from++ {
			out = append(out, from)
		}
		return out
	}
	for name, c := range map[string]struct{ add, want list }{
		"the latest demand keeps the track": {
			list{&linkpb.Demand{Track: x}, &linkpb.Demand{Layers: 1}, &linkpb.Demand{Layers: 3, Watchers: 2}},
			list{&linkpb.Demand{Track: x, Layers: 3, Watchers: 2}},
		},
		"one keyframe request per layer": {
			list{&linkpb.Keyframe{}, &linkpb.Keyframe{Spatial: 2}, &linkpb.Keyframe{}, &linkpb.Keyframe{Spatial: 200}},
			list{&linkpb.Keyframe{}, &linkpb.Keyframe{Spatial: 2}},
		},
		"the newest NACKs": {
			list{&linkpb.Resend{Seqs: seqs(0, maxResend)}, &linkpb.Resend{Seqs: seqs(maxResend-5, maxResend+5)}},
			list{&linkpb.Resend{Seqs: seqs(5, maxResend+5)}},
		},
		"closing discards requests": {
			list{&linkpb.Demand{Layers: 1}, &linkpb.Keyframe{}, &linkpb.Closed{}},
			list{&linkpb.Closed{}},
		},
		"a stream that the peer never saw": {list{&linkpb.Demand{Track: x}, &linkpb.Closed{}}, nil},
		"a reused handle is closed first": {
			list{&linkpb.Closed{}, &linkpb.Demand{Track: x}, &linkpb.Closed{}, &linkpb.Demand{Track: y}},
			list{&linkpb.Closed{}, &linkpb.Demand{Track: y}},
		},
		"the latest clock and stats, then the end": {
			list{&linkpb.Opened{}, &linkpb.Clock{Ntp: 1}, &linkpb.TrackStats{Shed: 1}, &linkpb.Clock{Ntp: 2}, &linkpb.Ended{}, &linkpb.TrackStats{Shed: 2}},
			list{&linkpb.Opened{}, &linkpb.Clock{Ntp: 2}, &linkpb.TrackStats{Shed: 2}, &linkpb.Ended{}},
		},
		"streams and directions are independent": {
			list{&linkpb.Refused{Handle: 2}, &linkpb.Closed{Handle: 2}, &linkpb.Demand{Handle: 1, Track: x}},
			list{&linkpb.Refused{Handle: 2}, &linkpb.Closed{Handle: 2}, &linkpb.Demand{Handle: 1, Track: x}},
		},
	} {
		var q controlQueue
		q.init()
		for _, m := range c.add {
			q.add(oneof.Set(new(linkpb.Control), m))
		}
		same := func(got *linkpb.Control, want proto.Message) bool {
			return proto.Equal(got, oneof.Set(new(linkpb.Control), want))
		}
		if got := drain(&q); !slices.EqualFunc(got, c.want, same) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestQueuedRefusalDoesNotEndTheNextStreamWithItsHandle(t *testing.T) {
	s := bareSession(t)
	defer s.release(ErrClosed)
	for _, id := range []string{"TR_unknown", "TR_v"} {
		if err := s.handleControl(demandFor(1, "r", id)); err != nil {
			t.Fatal(err)
		}
		s.wg.Wait()
	}
	if got := drain(&s.control); len(got) != 1 || got[0].GetOpened() == nil {
		t.Errorf("got %v, want only Opened", got)
	}
}

func TestTruncatedRefusalCanBeEncoded(t *testing.T) {
	s := bareSession(t)
	s.outgoing.refuse(1, errors.New("x"+strings.Repeat("é", maxReason)))
	if _, err := proto.Marshal(drain(&s.control)[0]); err != nil {
		t.Error(err)
	}
}

// Control messages are produced much faster than the path can carry them.
func TestControlFloodKeepsTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms})
		defer p.stop()
		_, sb := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		defer origin.Close()
		defer here.Close()
		src := new(source)
		origin.SetSource(src)
		up := sb.Pull(TrackRef{ID: "TR_v"}, here)
		for i := range 50000 {
			up.Keyframe(uint8(i % relay.MaxSpatial))
			up.Demand(relay.UpTo(0, uint8(i%2)))
		}
		up.Demand(relay.AllLayers)
		unknown := track.New("TR_x", relay.Video, "")
		defer unknown.Close()
		refused := sb.Pull(TrackRef{ID: "TR_x"}, unknown)
		settle(3 * time.Second)
		if up.Err() != nil || !errors.Is(refused.Err(), ErrRefused) {
			t.Errorf("known track: %v; unknown track: %v", up.Err(), refused.Err())
		}
		if src.demand != relay.AllLayers {
			t.Errorf("the source's demand is %b, want the latest", src.demand)
		}
	})
}
