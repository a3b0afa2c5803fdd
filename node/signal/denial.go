package signal

import (
	"net/http"

	"maille/node/auth"
	"maille/node/clientaddr"
	"maille/proto/livekit"
)

// Denial describes a refused join.
type Denial struct {
	Route clientaddr.Route
	// Claims is nil unless the token is authentic.
	Claims *auth.Claims
	// Join is nil unless the token also allows joining a room. If the request was invalid, Join lacks its parameters.
	Join *Join
	// Status is the HTTP status, or 0 if the room refused the client after the WebSocket upgrade.
	Status int
	// Reason is the message that the client received, or a LiveKit DisconnectReason.
	Reason string
}

// NewDenial describes a join request that was refused with err.
func NewDenial(r *http.Request, verify func(token string) (*auth.Claims, error), err error) Denial {
	d := Denial{Route: clientaddr.Of(r)}
	d.Status, d.Reason = Status(err)
	if token, err := auth.FromRequest(r); err == nil {
		if claims, err := verify(token); err == nil {
			d.Claims = claims
			if d.Join, err = NewJoin(token, claims, new(livekit.JoinRequest)); err == nil {
				d.Join.SetClient(r)
			}
		}
	}
	return d
}
