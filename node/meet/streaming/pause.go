package streaming

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/util/pause"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/track"
)

// A closed session pauses all live outputs of a meeting's rooms, whoever has started them. The pause follows from the
// hosts' decisions, so a node that takes a stream over starts it paused.

const (
	// resumeDelay keeps the end of a closed session out of the stream. A subscription starts with stored frames, on the
	// stream's node and on each of up to two links.
	resumeDelay = 3 * track.ReplayAge
	// decisionInterval is how often a node looks for a decision that it is asked to confirm, and has not received yet.
	decisionInterval = 10 * time.Millisecond
)

// pauseMethod takes the ID of a meeting that a host has closed, and returns the IDs of the egresses that the node has
// paused. v1.4.0 returns cluster.ErrAbsent.
const pauseMethod cluster.Method[*wrapperspb.StringValue, *structpb.ListValue] = "PauseStreams"

var errUnconfirmed = webapi.Fail(http.StatusConflict, "stream_unconfirmed",
	"the session is closed, but the node that sends the stream has not confirmed the pause; stop the stream")

func (s *Service) sessionOf(c rights.Controls) rights.StreamState {
	return c.Stream(s.api.Decisions.Closings(c), s.api.Decisions.StreamConsent(c.Meeting), resumeDelay, s.api.Now())
}

func (s *Service) sessionOfMeeting(id string) rights.StreamState {
	if m := s.api.Directory.Get(id); m != nil {
		return s.sessionOf(s.api.Decisions.Controls(m))
	}
	return rights.StreamState{}
}

// Pause returns for how long, at least, a room's live outputs must be paused.
func (s *Service) Pause(room string) time.Duration {
	if id, ok := directory.MeetingID(room); ok {
		return s.sessionOfMeeting(id).Wait
	}
	return 0
}

// checkPauses applies a meeting's decisions to this node's egresses, and returns those that are paused.
func (s *Service) checkPauses(id string) []string {
	return s.opts.CheckPauses(func(room string) bool {
		of, _ := directory.MeetingID(room)
		return of == id
	})
}

// isLive reports whether an egress is running, and has an output that can be watched meanwhile.
func isLive(info *livekit.EgressInfo) bool {
	q := info.GetRoomComposite()
	others := len(info.SegmentResults) + len(info.ImageResults) + len(q.GetSegmentOutputs()) + len(q.GetImageOutputs())
	return recordings.IsStreaming(info) || recordings.Running(info) && others > 0
}

// liveIn returns those egresses in all rooms of a meeting. It reads only this node's memory.
func (s *Service) liveIn(id string) (live []*livekit.EgressInfo) {
	for _, room := range s.api.RoomsOf(id) {
		live = append(live, s.opts.Egress(&livekit.ListEgressRequest{RoomName: room, Active: true}).GetItems()...)
	}
	return slices.DeleteFunc(live, func(info *livekit.EgressInfo) bool { return !isLive(info) })
}

func (s *Service) answerPause(
	ctx context.Context, _ cluster.Scope, id *wrapperspb.StringValue,
) (*structpb.ListValue, error) {
	for !s.sessionOfMeeting(id.Value).Paused {
		if !pause.For(ctx, decisionInterval) {
			return nil, ctx.Err()
		}
	}
	paused := new(structpb.ListValue)
	for _, egress := range s.checkPauses(id.Value) {
		paused.Values = append(paused.Values, structpb.NewStringValue(egress))
	}
	return paused, nil
}

// ConfirmPause returns once all live outputs of the caller's meeting are paused, unless none has to be. While a node
// that cannot pause could run them or take them over, it stops the hosts' streams instead.
func (s *Service) ConfirmPause(c *webapi.Call) error {
	pending := s.liveIn(c.Meeting.Id)
	if len(pending) == 0 || !s.sessionOfMeeting(c.Meeting.Id).Paused {
		return nil
	}
	var mu sync.Mutex // guards pending and older
	older := false
	s.api.AskNodes(c.Ctx, func(ctx context.Context, node string) {
		paused, err := pauseMethod.Call(ctx, s.opts.Cluster, node, cluster.Scope{}, wrapperspb.String(c.Meeting.Id))
		mu.Lock()
		defer mu.Unlock()
		older = older || errors.Is(err, cluster.ErrAbsent)
		pending = slices.DeleteFunc(pending, func(info *livekit.EgressInfo) bool {
			return slices.Contains(paused.AsSlice(), any(info.EgressId))
		})
	})
	switch {
	case older:
		_, err := s.stop(c)
		return err
	case len(pending) > 0:
		return errUnconfirmed
	}
	return nil
}

// proceed lets the live outputs continue in the closed session as it is now.
func (s *Service) proceed(c *webapi.Call) (any, error) {
	if !s.sessionOf(c.Controls).Paused { // a retry must not pause them again
		return nil, nil
	}
	consent := &meetpb.Decision{On: true}
	for _, closing := range s.api.Decisions.Closings(c.Controls) {
		if closing.EndedMs == 0 {
			consent.Closings = append(consent.Closings, closing.ID)
		}
	}
	return nil, s.api.Decisions.Keep(c.Ctx, c.Controls, decisions.AboutStream, consent)
}
