package rooms

import (
	"time"

	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/limits/sizelimit"
	"maille/node/quality/connevent"
	"maille/node/room"
	"maille/node/room/delivery"
	"maille/node/room/events"
	"maille/node/rtc"
	"maille/placement/policy"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/link"
	"maille/relay/track"
)

// env implements room.Env.
type env struct{ s *Service }

func (e env) Self() string                     { return e.s.cfg.Config.Name }
func (e env) Region() string                   { return e.s.cfg.Config.Region }
func (e env) Engine() *rtc.Engine              { return e.s.cfg.Engine }
func (e env) Version() string                  { return e.s.cfg.Version }
func (e env) Now() time.Time                   { return e.s.mesh.Cluster().Now() }
func (e env) RemoteUnmute() bool               { return e.s.cfg.Config.Current().Room.RemoteUnmute }
func (e env) NodeAttribute() bool              { return e.s.cfg.Config.Current().Room.NodeAttribute }
func (e env) Limits() sizelimit.Set            { return e.s.limits() }
func (e env) Audio() config.Audio              { return e.s.cfg.Config.Audio }
func (e env) Events() *events.Log              { return e.s.cfg.Events }
func (e env) Refuse(why rejection.Reason)      { e.s.cfg.Refused.Add(why) }
func (e env) Gateways(nodes []string) []string { return policy.Gateways(e.s.mesh.Members(), nodes) }
func (e env) Allows(key, room string) bool     { return e.s.cfg.Config.Current().Scopes.Allows(key, room) }
func (e env) Faults() *fault.Monitor           { return e.s.cfg.Faults }
func (e env) Crashed(r *room.Room)             { e.s.open.crashed(r) }
func (e env) Overload() *overload.Gate         { return e.s.cfg.Overload }
func (e env) DataBudget() *delivery.Budget     { return &e.s.backlogs }
func (e env) Observe(event connevent.Event)    { e.s.cfg.Observe(event) }

func (e env) AgreedNow() time.Time { return e.s.mesh.Cluster().AgreedNow() }
func (e env) OthersServing() bool  { return e.s.mesh.OthersServing() }

func (e env) Admit(node string, regions []string) bool { return e.s.mesh.Admit(node, regions) }

func (e env) LinkFailedWithin(node string, d time.Duration) bool {
	return time.Since(e.health(node).InterruptedAt) < d
}

func (e env) Linked(node string) bool     { return node != e.Self() && e.health(node).Linked() }
func (e env) Responsive(node string) bool { return node != e.Self() && e.health(node).Responsive() }

func (e env) health(node string) cluster.Health { return e.s.mesh.Cluster().Health(node) }

func (e env) CPU() float64 {
	self, _ := e.s.mesh.Members().Node(e.Self())
	return self.Load.CPU
}

func (e env) LinkRTT(node string) time.Duration {
	if s := e.s.mesh.Session(node); s != nil {
		return s.RTT()
	}
	return 0
}

func (e env) Token(c *auth.Claims) string {
	token, err := e.s.cfg.Keyring.Verifier().Refresh(c)
	if err != nil {
		e.s.log.Error("failed to refresh a token", "err", err)
	}
	return token
}

func (e env) Verify(token string) (*auth.Claims, error) {
	return e.s.cfg.Keyring.Verifier().Verify(token)
}

func (e env) TokenRevoked(c *auth.Claims) bool {
	return e.s.cfg.Revocations.Covers(c) || e.s.cfg.Keyring.Verifier().Ended(c.Key)
}

func (e env) RevokeTokens(c *auth.Claims, before time.Time) {
	v := auth.Revoke(c, e.AgreedNow())
	if !before.IsZero() {
		v = v.Before(before)
	}
	e.s.cfg.Revocations.Revoke(v.LastingUntil(e.AgreedNow().Add(e.s.revocationTime())))
}

func (e env) LimitPermission(limit *roompb.PermissionLimit, withdraws bool) {
	e.s.cfg.Revocations.SetLimit(limit, withdraws)
}

func (e env) PermissionLimits(c *auth.Claims, origin string) []*roompb.PermissionLimit {
	return e.s.cfg.Revocations.Limits(c, origin)
}

func (e env) Forward(from *room.Room, identity, to string, failed func()) {
	e.s.spawn(from, failed, func() { e.s.retryForward(from, identity, to, failed) })
}

func (e env) Send(node, channel string, msg []byte) error {
	s := e.s.mesh.Session(node)
	if s == nil {
		return cluster.ErrNoLink
	}
	return s.Send(channel, msg)
}

func (e env) Offer(node, channel string, msg []byte) error {
	s := e.s.mesh.Session(node)
	if s == nil {
		return cluster.ErrNoLink
	}
	return s.Offer(channel, msg)
}

func (e env) RegionOf(node string) string {
	member, _ := e.s.mesh.Members().Node(node)
	return member.Region
}

// Pull feeds a local track from the given node, over the link to that node. Package room/route chooses the node in a
// way that avoids forwarding loops.
func (e env) Pull(node, roomName string, into *track.Track) room.Upstream {
	s := e.s.mesh.Session(node)
	if s == nil {
		return nil
	}
	return s.Pull(link.TrackRef{Room: roomName, ID: into.ID()}, into)
}

func (e env) Revoke(node string, id relay.TrackID) {
	if s := e.s.mesh.Session(node); s != nil {
		s.Revoke(id)
	}
}

func (e env) ICEServers(c *auth.Claims) []*livekit.ICEServer {
	return iceServers(e.s.cfg.Config, e.s.cfg.Keyring.Verifier(), c)
}

// iceServers returns the configured servers, followed by the node's own TURN server.
func iceServers(cfg config.Config, v *auth.Verifier, c *auth.Claims) (out []*livekit.ICEServer) {
	for _, s := range cfg.ICEServers {
		username, credential := s.Login(c.Identity, time.Now())
		out = append(out, &livekit.ICEServer{Urls: s.URLs, Username: username, Credential: credential})
	}
	if urls := cfg.TURNURLs(); len(urls) > 0 {
		username, password := v.RelayCredential(c)
		out = append(out, &livekit.ICEServer{Urls: urls, Username: username, Credential: password})
	}
	return out
}
