package subtitles

import (
	"context"
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/models/endpoint"
	"maille/node/transcripts"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// check refuses a dispatch that could not work.
func (s *Service) check(record *meshpb.Room, text string) error {
	m, err := parseMetadata(text)
	regions := record.Settings.GetAllowedRegions()
	switch {
	case err != nil:
		return status.Errorf(codes.InvalidArgument, `metadata must be empty or like {"language":"fr","transcript":true,"minutes":true}: %v`, err)
	case s.cfg.URLFor(s.region, regions) == "":
		return endpoint.NoServer("transcribe", regions)
	case m.Minutes && s.parts.Minutes.Check(regions) != nil:
		return s.parts.Minutes.Check(regions)
	case m.Transcript:
		return s.parts.Files.Admit(record.Name)
	}
	return nil
}

func (s *Service) openRoom(name string) (*meshpb.Room, error) {
	if !s.cfg.Enabled() {
		return nil, transcripts.ErrDisabled
	}
	if record := s.deps.Raft.State().Room(name); record != nil {
		return record, nil
	}
	return nil, status.Errorf(codes.NotFound, "room %q is not open", name)
}

// Subtitles starts subtitles in a room, unless it is being transcribed already.
func (s *Service) Subtitles(ctx context.Context, room, language string) error {
	record, err := s.openRoom(room)
	if err == nil && len(s.standingDispatches(record)) == 0 {
		_, err = s.agent.Create(ctx, record, metadata{Options: Options{Language: language}}.String())
	}
	return err
}

// Requested returns the options with which a room is to be transcribed, or false if it is not.
func (s *Service) Requested(room string) (Options, bool) {
	record, err := s.openRoom(room)
	if err != nil {
		return Options{}, false
	}
	dispatches := s.agent.Dispatches(record)
	return combine(dispatches).Options, len(dispatches) > 0
}

// Set transcribes a room with exactly these options. A running transcript continues if they still ask for one. The caller
// must show participants the notices.
func (s *Service) Set(ctx context.Context, room string, o Options) error {
	record, err := s.openRoom(room)
	if err != nil {
		return err
	}
	before, text := s.agent.Dispatches(record), metadata{Options: o, OwnNotice: true}.String()
	kept := combine(before).owner
	if kept != nil && (o.Transcript || o.Minutes) {
		kept.Metadata = text
		err = s.agent.Update(ctx, record, kept)
	} else {
		kept, err = s.agent.Create(ctx, record, text)
	}
	if err != nil {
		return err
	}
	return s.deleteDispatches(ctx, record, slices.DeleteFunc(before, func(d *livekit.AgentDispatch) bool { return d.Id == kept.Id }))
}

// Stop ends a room's subtitles and its transcript.
func (s *Service) Stop(ctx context.Context, room string) error {
	record, err := s.openRoom(room)
	if err != nil {
		return err
	}
	return s.deleteDispatches(ctx, record, s.agent.Dispatches(record))
}

// deleteDispatches starts with the newest, which could otherwise start a transcript of its own.
func (s *Service) deleteDispatches(ctx context.Context, record *meshpb.Room, dispatches []*livekit.AgentDispatch) error {
	for _, d := range slices.Backward(dispatches) {
		if err := s.agent.Delete(ctx, record, d); err != nil {
			return err
		}
	}
	return nil
}

// serveStart starts subtitles for the built-in page, which has no backend to dispatch an agent.
func (s *Service) serveStart(w http.ResponseWriter, r *http.Request) {
	if !s.cfg.Enabled() {
		http.Error(w, status.Convert(transcripts.ErrDisabled).Message(), http.StatusNotFound)
		return
	}
	room, ok := s.administeredRoom(r)
	if !ok {
		http.Error(w, "starting subtitles needs a valid token with roomAdmin", http.StatusForbidden)
		return
	}
	if err := s.Subtitles(r.Context(), room, ""); err != nil {
		http.Error(w, status.Convert(err).Message(), http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// administeredRoom returns the room in a request's token. In development mode, every participant may start subtitles.
func (s *Service) administeredRoom(r *http.Request) (room string, ok bool) {
	token, err := auth.FromRequest(r)
	if err != nil {
		return "", false
	}
	c, err := s.deps.Verify(token)
	if err != nil || c.Video == nil {
		return "", false
	}
	return c.Video.Room, (c.Video.RoomAdmin || s.deps.Config.Dev) && s.deps.Config.Current().Scopes.Allows(c.Key, c.Video.Room)
}
