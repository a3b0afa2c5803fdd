package meet

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"maille/mesh/view"
	"maille/node/meet/directory"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// This file has the life cycle of a meeting, which owners (owner.go) and operators (operator.go) share.

const (
	day = 24 * time.Hour
	// expirySlack is added to a meeting's lifetime, so that using it costs at most one Raft write in that period.
	expirySlack = day
)

func (s *Service) parseAccess(name string) (meetpb.Access, error) {
	value, ok := meetpb.Access_value[strings.ToUpper(name)]
	switch access := meetpb.Access(value); {
	case !ok:
		return 0, invalid("access must be waiting_room, colleagues, signed_in or link")
	case (access == meetpb.Access_SIGNED_IN || access == meetpb.Access_COLLEAGUES) && s.cfg.OIDC.Issuer == "":
		return 0, invalid("access %s requires an identity provider; set meetings.oidc.issuer", name)
	default:
		return access, nil
	}
}

// restricted reports whether the content of a meeting must stay out of the store, which reaches all regions.
func (s *Service) restricted(m *meetpb.Meeting) bool {
	allowed := s.deps.Config.Current().AllowedRegions(directory.RoomName(m.Id))
	return allowed != nil && slices.ContainsFunc(s.deps.Cluster.Members().Nodes, func(n view.Node) bool { return !slices.Contains(allowed, n.Region) })
}

func guestPath(m *meetpb.Meeting) string { return HomePath + m.Id + "/" + directory.LinkKey(m) }

// hostPath has the host key in the fragment, which browsers send to no server or proxy log.
func hostPath(m *meetpb.Meeting) string { return guestPath(m) + "#host=" + directory.HostKey(m) }

func (s *Service) expiry() time.Time { return time.Now().Add(time.Duration(s.cfg.ExpiryDays) * day) }

// create completes and stores a meeting of which only the hosts are known.
func (s *Service) create(ctx context.Context, m *meetpb.Meeting, title, access string) (_ *meetpb.Meeting, err error) {
	m.CreatedS, m.ExpiresS = time.Now().Unix(), s.expiry().Add(expirySlack).Unix()
	if m.Title, err = cleanText("title", title, titleLimit); err != nil {
		return nil, err
	}
	if m.Access, err = s.parseAccess(cmp.Or(access, directory.AccessName(meetpb.Access_WAITING_ROOM))); err != nil {
		return nil, err
	}
	if err := s.directory.Create(ctx, m, int(s.cfg.PerUser)); err != nil {
		return nil, err
	}
	s.metrics.count(eventCreated)
	return m, nil
}

func (s *Service) revoke(ctx context.Context, old *meetpb.Meeting) (*meetpb.Meeting, error) {
	m, err := s.directory.Revoke(ctx, old)
	if err == nil {
		s.closeRoom(ctx, m.Id)
	}
	return m, err
}

func (s *Service) remove(ctx context.Context, m *meetpb.Meeting) error {
	if err := s.directory.Delete(ctx, m); err != nil {
		return err
	}
	s.closeRoom(ctx, m.Id)
	s.eraseAttendance(m.Id)
	return s.opts.Files.DeleteAll(directory.RoomName(m.Id))
}

// closeRoom releases the decisions of a round that is over, disconnects its participants, and reports whether it could.
// If not, their own nodes disconnect them.
func (s *Service) closeRoom(ctx context.Context, id string) bool {
	s.decisions.release(id, s.directory.Get(id))
	s.eraseChat(id)
	_, err := s.deps.Call(ctx, "RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: directory.RoomName(id)})
	return err == nil
}

// postponeExpiry is called while a meeting has participants.
func (s *Service) postponeExpiry(ctx context.Context, m *meetpb.Meeting) error {
	expiry := s.expiry()
	if m.ExpiresS >= expiry.Unix() || !s.deps.Raft.Quorum() {
		return nil
	}
	_, err := s.directory.Update(ctx, m, func(m *meetpb.Meeting) { m.ExpiresS = expiry.Add(expirySlack).Unix() })
	return err
}

func (s *Service) purge(now time.Time) {
	if !s.deps.Raft.IsLeader() {
		return
	}
	if err := s.directory.Purge(s.ctx, now); err != nil {
		s.deps.Log.Info("expired meetings not erased yet", "err", err)
	}
}
