package cutover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/feature"
	"maille/node/limits/destination"
	"maille/node/util/httpclient"
	"maille/proto/livekit"
	"maille/relay/fault"
)

const (
	// forwardTimeout limits the wait for LiveKit's answer. It exceeds the time that LiveKit itself waits for a media node or
	// a recorder.
	forwardTimeout = 30 * time.Second
	// connectTimeout limits a TCP handshake with LiveKit, and the question whether it has a room.
	connectTimeout = 3 * time.Second
	// responseLimit is the largest API response from LiveKit, in bytes. It fits a list of 100,000 rooms.
	responseLimit = 64 << 20
	// idleLimit is the number of idle connections to LiveKit. It matches the API calls that a node executes concurrently.
	idleLimit = 128
	// idleTimeout is shorter than that of common load balancers, so that no request meets a closing connection.
	idleTimeout = 20 * time.Second
	// tokenTTL is the lifetime of the node's own tokens for LiveKit.
	tokenTTL = 5 * time.Minute

	// loopHeader marks the requests of a node, so that a cutover.url that leads back to the nodes fails immediately.
	loopHeader = "Maille-Cutover"
)

// upstream is the client for the LiveKit deployment.
type upstream struct {
	url    *url.URL
	client *http.Client
	keys   *auth.Verifier
	// accepted is the API key that LiveKit has last accepted. The nodes may have keys that it lacks.
	accepted atomic.Pointer[string]
}

func newUpstream(d feature.Deps) (*upstream, error) {
	target, err := d.Config.Cutover.Target()
	if err != nil {
		return nil, fmt.Errorf("cutover.url %w", err)
	}
	dial := destination.InUnit(d.Faults.Unit(fault.Service, nil), func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		return d.Net.DialContext(ctx, network, addr)
	})
	return &upstream{url: target, keys: d.Keys, client: httpclient.New(httpclient.Options{
		Dial: dial, IdleTimeout: idleTimeout, IdleLimitPerHost: idleLimit,
	})}, nil
}

// unansweredError is a failure to reach LiveKit. Its gRPC status is for callers, who must not learn LiveKit's address.
type unansweredError struct{ cause error }

func (e *unansweredError) Error() string { return e.cause.Error() }

func (*unansweredError) GRPCStatus() *status.Status {
	return status.New(codes.Unavailable, "the LiveKit server is not answering; retry in a few seconds")
}

// post sends an API request. An answer other than 200 becomes an *api.RelayedError.
func (u *upstream) post(ctx context.Context, method string, header http.Header, body []byte) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, u.url.JoinPath(api.Prefix, "livekit."+method).String(), bytes.NewReader(body))
	if err != nil {
		return nil, &unansweredError{err}
	}
	r.Header = header
	r.Header.Set(loopHeader, "1")
	res, err := u.client.Do(r)
	if err != nil {
		return nil, &unansweredError{err}
	}
	defer res.Body.Close()
	body, err = io.ReadAll(http.MaxBytesReader(nil, res.Body, responseLimit))
	if err != nil {
		return nil, &unansweredError{err}
	}
	if res.StatusCode != http.StatusOK {
		return nil, &api.RelayedError{Status: res.StatusCode, ContentType: res.Header.Get("Content-Type"), Body: body}
	}
	return body, nil
}

// call makes a request of the node's own.
func (u *upstream) call(ctx context.Context, method string, request, response proto.Message) error {
	body, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	keys := u.keys.ValidKeys()
	if key := u.accepted.Load(); key != nil && slices.Contains(keys, *key) {
		keys = slices.Concat([]string{*key}, keys)
	}
	for _, key := range keys {
		grants := &auth.Grants{RoomList: true, RoomRecord: true, IngressAdmin: true, SIPAdmin: true}
		token, err := u.keys.Mint(key, &auth.Claims{Video: grants}, tokenTTL)
		if err != nil {
			continue
		}
		answer, err := u.post(ctx, method, http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/protobuf"}}, body)
		if api.HTTPStatus(err) == http.StatusUnauthorized {
			continue
		}
		if err != nil {
			return err
		}
		u.accepted.Store(&key)
		return proto.Unmarshal(answer, response)
	}
	return errors.New("it accepts none of the nodes' API keys")
}

// runs reports whether LiveKit has a room.
func (u *upstream) runs(ctx context.Context, room string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	list := new(livekit.ListRoomsResponse)
	if err := u.call(ctx, string(api.ListRooms), &livekit.ListRoomsRequest{Names: []string{room}}, list); err != nil {
		return false, &unansweredError{err}
	}
	return slices.ContainsFunc(list.Rooms, func(r *livekit.Room) bool { return r.Name == room }), nil
}

// lacksService reports whether LiveKit has answered that it does not run egress, ingress or SIP, as it does without Redis.
func lacksService(err error) bool {
	e, ok := errors.AsType[*api.RelayedError](err)
	return ok && (e.Code() == "bad_route" || strings.Contains(e.Error(), "not connected (redis required)"))
}
