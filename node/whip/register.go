package whip

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/feature"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// Register returns a Handler that serves WHIP and WHEP on a node. It fills in the fields of cfg that d provides; the
// caller sets Host, Codecs and the callbacks. trace wraps the handler of each protocol.
func Register(d feature.Deps, cfg Config, trace func(name string, next http.Handler) http.Handler) *Handler {
	cfg.Self, cfg.Verify, cfg.NewID, cfg.Now, cfg.Log = d.Config.Name, d.Verify, rand.Text, time.Now, d.Log
	cfg.Faults = d.Faults
	cfg.Forward = func(ctx context.Context, node string, r *meshpb.SessionRequest) (*meshpb.SessionResponse, error) {
		cc, err := d.Conn(node)
		if err != nil {
			return nil, status.Error(codes.Unavailable, err.Error())
		}
		return meshrpc.NewSessionsClient(cc).Call(ctx, r)
	}
	h := New(cfg)
	meshrpc.RegisterSessionsServer(d.RPC, h)
	for _, protocol := range []string{"whip", "whep"} {
		d.HTTP.Handle("/"+protocol, trace(protocol, h))
		d.HTTP.Handle("/"+protocol+"/", trace(protocol, h))
	}
	d.HTTP.Handle("/"+ingressProtocol, trace("whip", h))
	d.HTTP.Handle("/"+ingressProtocol+"/", trace("whip", h))
	return h
}
