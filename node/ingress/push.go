package ingress

import (
	"errors"
	"net/netip"

	"maille/node/feature"
	"maille/node/ingress/feed"
	"maille/node/limits/rejection"
	meshpb "maille/proto/mesh"
)

// serveEncoder runs the stream of an RTMP or SRT encoder until it ends. It rejects the encoder by not calling accept.
func (s *Service) serveEncoder(p protocol, key string, from netip.Addr, accept func() (feed.Source, error)) {
	st, in, err := s.open(p, key, from)
	if err != nil {
		s.deps.Events.PublishRefusedCall(feature.RefusedCall{Encoder: true, Address: from, Room: in.GetInfo().GetRoomName(), Reason: errorText(err)})
		return
	}
	st.run(func() error { return st.publish(accept) })
}

// open admits an encoder and begins its stream. The ingress is nil if the key is unknown.
func (s *Service) open(p protocol, key string, from netip.Addr) (st *stream, in *meshpb.Ingress, err error) {
	if in, err = s.admit(p, key); err == nil {
		st, err = s.begin(in, p, from)
	}
	switch {
	case errors.Is(err, errUnknownKey): // anyone can cause this, so it is only counted
		s.deps.Refused.Add(rejection.Token)
	case errors.Is(err, errTooOften):
		s.deps.Refused.Add(rejection.Session)
	case err != nil:
		s.deps.Log.Info("encoder refused", "ingress", in.Info.IngressId, "protocol", string(p), "err", errorText(err))
	}
	return st, in, err
}
