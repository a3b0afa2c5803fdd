package ingress

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// measurementInterval limits how often the measured bitrates of a stream are stored, because each write is a Raft
	// command.
	measurementInterval = time.Minute
	// replacementTimeout is how long a stream whose identity was taken waits to learn whether a newer stream of its
	// ingress took it. The room and the store report that independently.
	replacementTimeout = time.Second
	// maxErrorSize limits IngressState.error, in bytes. It may quote ffmpeg.
	maxErrorSize = 512
)

// The causes with which a stream is stopped.
var (
	errStopped  = errors.New("the stream was stopped") // not a failure
	errShutdown = errors.New("the node has shut down; create the ingress again")

	errIdentityTaken = errors.New("another participant has joined with the same identity")
	errRemoved       = errors.New("the participant was removed from the room")
	errRoomClosed    = errors.New("the room was closed")
)

// finalError returns the error for a participant who must not rejoin, or nil.
func finalError(why livekit.DisconnectReason) error {
	return map[livekit.DisconnectReason]error{
		livekit.DisconnectReason_DUPLICATE_IDENTITY:  errIdentityTaken,
		livekit.DisconnectReason_PARTICIPANT_REMOVED: errRemoved,
		livekit.DisconnectReason_ROOM_DELETED:        errRoomClosed,
		livekit.DisconnectReason_ROOM_CLOSED:         errRoomClosed,
	}[why]
}

func errorText(err error) string {
	text := status.Convert(err).Message()
	return strings.ToValidUTF8(text[:min(len(text), maxErrorSize)], "")
}

// stream is one connection of an encoder, or the download of a URL input.
type stream struct {
	s        *Service
	ingress  *meshpb.Ingress // as it was when the stream started
	protocol protocol
	resource string // the resource ID
	log      *slog.Logger
	unit     *fault.Unit

	ctx  context.Context // done when the stream must end
	stop context.CancelCauseFunc
	done chan struct{} // closed when the end is recorded

	// Service.writing guards these fields.
	entry    *meshpb.IngressStream
	measured time.Time // when bitrates were last stored
	answered []string  // the end notices that precede the stream's last ingress_started
}

// begin starts a stream in the state BUFFERING, which stops the previous stream of its ingress on any node. The caller
// must call run. from is the zero Addr for a URL input.
func (s *Service) begin(in *meshpb.Ingress, p protocol, from netip.Addr) (*stream, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	e := s.newEntry(in, p)
	attrs := []any{"ingress", e.IngressId, "room", in.Info.RoomName, "protocol", string(p)}
	st := &stream{
		s: s, ingress: in, protocol: p, resource: e.State.ResourceId, entry: e,
		log: s.deps.Log.With(attrs...), done: make(chan struct{}), answered: s.endNotices(e.IngressId),
	}
	if !s.serving() {
		return nil, errNotServing
	}
	if s.full(e.IngressId, p) { // checked again, now that concurrent streams are excluded
		return nil, errFull
	}
	if err := s.save(in, e); err != nil {
		return nil, err
	}
	st.ctx, st.stop = context.WithCancelCause(s.ctx)
	st.unit = s.deps.Faults.Unit(fault.Ingress, st.stop, attrs...)
	s.mu.Lock()
	serving := s.servingLocked()
	if serving {
		s.running[e.IngressId] = st
		s.wg.Add(1)
	}
	s.mu.Unlock()
	if !serving { // a drain has started during the write
		st.stop(errStopped)
		s.streams.Delete(streamID(e.IngressId, e.Node))
		return nil, errNotServing
	}
	s.deps.Events.SetCallAddress(st.resource, from)
	st.stopIfOutdated()
	return st, nil
}

// stopIfOutdated stops the stream if its ingress was updated or deleted, or if another stream has replaced it. A
// node that only reports its end is wrong, which restore corrects.
func (st *stream) stopIfOutdated() {
	id := st.ingress.Info.IngressId
	in, _ := st.s.ingresses.Get(id)
	latest := st.s.latest(id).GetState()
	if in.GetRevision() != st.ingress.Revision || active(latest) && latest.ResourceId != st.resource {
		st.stop(errStopped)
	}
}

// run calls receive, which must return when st.ctx is done, and then records the end of the stream.
func (st *stream) run(receive func() error) {
	defer st.s.wg.Done()
	defer close(st.done)
	defer st.s.deps.Events.ForgetCall(st.resource)
	defer st.stop(errStopped)
	var err error
	_ = st.unit.Do(func() { err = receive() }) // a panic becomes the cause of st.ctx
	if errors.Is(err, errIdentityTaken) {
		select {
		case <-st.ctx.Done():
		case <-time.After(replacementTimeout):
		}
	}
	if st.ctx.Err() != nil {
		err = context.Cause(st.ctx)
	}
	st.finish(err)
}

// outcome returns the status and the error text of a stream that has ended with err.
func outcome(err error, reusable bool) (livekit.IngressState_Status, string) {
	switch {
	case err == nil && !reusable:
		return livekit.IngressState_ENDPOINT_COMPLETE, ""
	case err == nil, errors.Is(err, errStopped), errors.Is(err, errShutdown) && reusable:
		return livekit.IngressState_ENDPOINT_INACTIVE, ""
	case errors.Is(err, fault.ErrPanic):
		return livekit.IngressState_ENDPOINT_ERROR, "internal error"
	}
	return livekit.IngressState_ENDPOINT_ERROR, errorText(err)
}

func (st *stream) finish(err error) {
	s, e := st.s, st.entry
	s.writing.Lock()
	defer s.writing.Unlock()
	e.State.Status, e.State.Error = outcome(err, st.ingress.Info.Reusable)
	e.State.EndedAt, e.State.UpdatedAt = time.Now().UnixNano(), time.Now().UnixNano()
	if e.State.Error != "" {
		st.log.Warn("ingress stream failed", "err", e.State.Error)
	} else {
		st.log.Info("ingress stream ended")
	}
	s.mu.Lock()
	if s.running[e.IngressId] == st {
		delete(s.running, e.IngressId)
	}
	s.mu.Unlock()
	if st.stored() != nil { // even if another node has ended it, because only this one knows the outcome
		s.conclude(st.ingress, e)
	}
}

// stored returns the stream's state in the store. It is nil if a newer stream has replaced the entry, and not active if
// another node has ended the stream during a partition.
func (st *stream) stored() *livekit.IngressState {
	e, _ := st.s.streams.Get(streamID(st.entry.IngressId, st.s.self))
	if e.GetState().GetResourceId() != st.resource {
		return nil
	}
	return e.State
}

// update calls change, and stores the state if change returns true.
func (st *stream) update(change func(*livekit.IngressState) bool) {
	st.s.writing.Lock()
	defer st.s.writing.Unlock()
	state := st.entry.State
	before := state.Status
	if st.ctx.Err() != nil || !active(state) || !change(state) || !active(st.stored()) {
		return
	}
	state.UpdatedAt = time.Now().UnixNano()
	if err := st.s.save(st.ingress, st.entry); err != nil {
		st.log.Warn("the state of an ingress stream was not stored", "err", err)
	}
	if state.Status != before {
		st.log.Info("ingress stream started", "identity", st.ingress.Info.ParticipantIdentity)
		st.answered = st.s.endNotices(st.entry.IngressId)
		st.s.notify(eventStarted, st.ingress, state)
	}
}

// publishing records the tracks that the stream publishes.
func (st *stream) publishing(roomSid string, tracks []*livekit.TrackInfo) {
	st.update(func(state *livekit.IngressState) bool {
		same := slices.EqualFunc(state.Tracks, tracks, func(a, b *livekit.TrackInfo) bool { return proto.Equal(a, b) })
		changed := !same || state.Status != livekit.IngressState_ENDPOINT_PUBLISHING
		state.Status, state.RoomId, state.Tracks = livekit.IngressState_ENDPOINT_PUBLISHING, roomSid, tracks
		return changed
	})
}

// measure records the properties of the input.
func (st *stream) measure(audio *livekit.InputAudioState, video *livekit.InputVideoState) {
	st.update(func(state *livekit.IngressState) bool {
		state.Audio, state.Video = audio, video
		if time.Since(st.measured) < measurementInterval {
			return false
		}
		if audio.GetAverageBitrate()+video.GetAverageBitrate() > 0 {
			st.measured = time.Now()
		}
		return true
	})
}

// attributes returns the attributes of the stream's participant, under LiveKit's names.
func (st *stream) attributes() map[string]string {
	return map[string]string{"ingress.ingressID": st.ingress.Info.IngressId, "ingress.resourceID": st.resource}
}
