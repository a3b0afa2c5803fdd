package api

import (
	"context"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/limits/sharing"
)

// The fractions of each pool that one group of callers can hold. A host is a caller whose token has roomJoin: that
// token is in a participant's browser. An application is a scope, or an API key without a scope.
const (
	hostRoomShare        = 1.0 / 16 // the hosts of one room
	applicationHostShare = 3.0 / 8  // the hosts of one application
	hostShare            = 1.0 / 2  // all hosts; the rest is reserved for backends
	backendRoomShare     = 1.0 / 4  // a backend's tokens for one room, which the server SDKs sign for each call
	applicationShare     = 3.0 / 4
)

// callerGroup identifies a group of callers.
type callerGroup struct{ scope, key, room string }

// sharesOf returns the shares that a token's calls count against, narrowest first.
func sharesOf(c *auth.Claims, scopes config.Scopes) []sharing.Share {
	application := callerGroup{key: c.Key}
	if s := scopes.OfKey(c.Key); s != nil {
		application = callerGroup{scope: s.Name}
	}
	room := callerGroup{application.scope, application.key, c.Video.Room}
	var out []sharing.Share
	switch {
	case c.Video.RoomJoin:
		out = []sharing.Share{
			{Name: "this room's participants", Fraction: hostRoomShare, Group: room},
			{Name: "this application's participants", Fraction: applicationHostShare, Group: application},
			{Name: "participants", Fraction: hostShare},
		}
	case room.room != "":
		out = []sharing.Share{{Name: "this room", Fraction: backendRoomShare, Group: room}}
	}
	return append(out,
		sharing.Share{Name: "this application", Fraction: applicationShare, Group: application},
		sharing.Share{Name: "all applications", Fraction: 1})
}

// pool is a sharing.Pool that refuses with the API's errors.
type pool struct {
	sharing.Pool
	unit string // what the pool counts, for error messages
}

func newPool(size int64, unit string) *pool { return &pool{sharing.Pool{Size: size}, unit} }

func (p *pool) take(ctx context.Context, shares []sharing.Share, n int64) (release func(), err error) {
	return p.explain(p.Take(ctx, shares, n))
}

func (p *pool) tryTake(shares []sharing.Share, n int64) (release func(), err error) {
	return p.explain(p.TryTake(shares, n))
}

func (p *pool) explain(release func(), full *sharing.Share) (func(), error) {
	if full != nil {
		return nil, refuse(exhausted, "this node has reached its limit of %d %s for %s; retry later",
			p.Limit(*full), p.unit, full.Name)
	}
	return release, nil
}
