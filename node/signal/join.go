package signal

import (
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"maille/node/auth"
	"maille/node/clientaddr"
	"maille/proto/livekit"
)

// NewJoin validates a join request against the client's token. req comes from the join_request parameter, from
// decodeQuery, or from another node's Join.Request. The caller sets Region, RemoteAddr and SinglePC. Errors are of type
// *Error or *auth.Error.
func NewJoin(token string, claims *auth.Claims, req *livekit.JoinRequest) (*Join, error) {
	if err := claims.RequireJoin(); err != nil {
		return nil, err
	}
	room := claims.Video.Room
	for _, n := range []struct{ what, value string }{{"room", room}, {"identity", claims.Identity}} {
		if n.value == "" {
			return nil, badRequest("the token does not specify the %s", n.what)
		}
	}
	for _, n := range []struct{ what, value string }{{"room", room}, {"identity", claims.Identity}} {
		if len(n.value) > MaxName {
			return nil, badRequest("the %s is longer than %d bytes", n.what, MaxName)
		}
	}
	signed := claims.Attributes
	claims, err := mergeMetadata(claims, req)
	if err != nil {
		return nil, err
	}
	settings := req.GetConnectionSettings()
	client := req.GetClientInfo()
	if client == nil {
		client = &livekit.ClientInfo{}
	}
	trimClient(client)
	if len(req.GetParticipantSid()) > maxClientField || !utf8.ValidString(req.GetParticipantSid()) {
		return nil, badRequest("the participant sid is not valid")
	}
	return &Join{
		Room: room, Identity: claims.Identity, Name: claims.Name,
		Token: token, Claims: claims, SignedAttributes: signed, Client: client, Arrived: time.Now(),
		AutoSubscribe:     settings.GetAutoSubscribe(),
		AutoSubscribeData: settings.GetAutoSubscribeDataTrack(),
		AdaptiveStream:    settings.GetAdaptiveStream(),
		DisableICELite:    settings.GetDisableIceLite(),
		AllowPause:        allowPause(settings),
		Reconnect:         req.GetReconnect(),
		ReconnectReason:   req.GetReconnectReason(),
		ParticipantSid:    req.GetParticipantSid(),
		Offer:             req.GetPublisherOffer(),
		Tracks:            req.GetAddTrackRequests(),
		SyncState:         req.GetSyncState(),
		Request:           req,
	}, nil
}

// SetClient fills in the client's user agent, region and address from its HTTP request.
func (j *Join) SetClient(r *http.Request) {
	fillFromUserAgent(j.Client, r.UserAgent())
	j.Region = regionHint(r.URL.Query())
	j.RemoteAddr, j.Route = clientAddr(r), clientaddr.Of(r)
	j.Client.Address = j.RemoteAddr
	j.Request.ClientInfo = j.Client
}

func allowPause(s *livekit.ConnectionSettings) *bool {
	if s == nil {
		return nil
	}
	return s.SubscriberAllowPause
}

// mergeMetadata returns the claims with the request's metadata and attributes applied on top of the token's. An
// attribute with an empty value is removed.
func mergeMetadata(c *auth.Claims, req *livekit.JoinRequest) (*auth.Claims, error) {
	if req.GetMetadata() != "" || len(req.GetParticipantAttributes()) > 0 {
		if !c.Video.GetCanUpdateOwnMetadata() {
			return nil, &auth.Error{Kind: auth.NoGrant, Detail: "it lacks the grant video.canUpdateOwnMetadata"}
		}
		c = c.Clone()
		if m := req.GetMetadata(); m != "" {
			c.Metadata = m
		}
		if c.Attributes == nil {
			c.Attributes = make(map[string]string)
		}
		maps.Copy(c.Attributes, req.GetParticipantAttributes())
		maps.DeleteFunc(c.Attributes, func(_, value string) bool { return value == "" })
	}
	if max(len(c.Name), len(c.Metadata)) > MaxMetadata {
		return nil, badRequest("name or metadata is longer than %d bytes", MaxMetadata)
	}
	size := 0
	for k, v := range c.Attributes {
		size += len(k) + len(v)
	}
	if size > MaxAttributes {
		return nil, badRequest("attributes are longer than %d bytes", MaxAttributes)
	}
	return c, nil
}

// trimClient truncates fields that are sent to other nodes and logged, and strips invalid UTF-8. A URL can contain
// arbitrary bytes, but a protobuf string cannot.
func trimClient(c *livekit.ClientInfo) {
	if len(c.Capabilities) > maxCapabilities {
		c.Capabilities = slices.Clone(c.Capabilities[:maxCapabilities])
	}
	for _, s := range []*string{
		&c.Version, &c.Os, &c.OsVersion, &c.DeviceModel, &c.Browser,
		&c.BrowserVersion, &c.Address, &c.Network, &c.OtherSdks,
	} {
		*s = strings.ToValidUTF8((*s)[:min(len(*s), maxClientField)], "")
	}
}

// regionHint returns the region parameter. An invalid name is ignored rather than failing the join.
func regionHint(q url.Values) string {
	s := q.Get("region")
	if len(s) > 63 || strings.ContainsFunc(s, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-')
	}) {
		return ""
	}
	return s
}

// clientAddr returns the client's IP address from the proxy headers, checked in the same order as in LiveKit's server,
// or otherwise from the connection. A client can spoof it, so use it only to choose a region.
func clientAddr(r *http.Request) string {
	forwarded, _, _ := strings.Cut(r.Header.Get("X-Forwarded-For"), ",")
	for _, s := range []string{r.Header.Get("CF-Connecting-IP"), forwarded, r.Header.Get("X-Real-IP")} {
		if a, err := netip.ParseAddr(strings.TrimSpace(s)); err == nil {
			return a.Unmap().WithZone("").String()
		}
	}
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	return host
}
