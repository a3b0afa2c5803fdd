package client

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"io"
	"net/url"
	"strings"
	"testing"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// With DTLSClient, the offer in the join request forces the server into the passive DTLS role.
func TestDTLSClientOffer(t *testing.T) {
	for _, starts := range []bool{false, true} {
		c := newClient(Options{Single: true, DTLSClient: starts})
		check(t, c.createPeerConnections())
		q := make(url.Values)
		check(t, c.joinRequest(q, false))
		want := "a=setup:actpass"
		if starts {
			want = "a=setup:active"
		}
		sdp := offerIn(t, q)
		if all, right := strings.Count(sdp, "a=setup:"), strings.Count(sdp, want+"\r\n"); all == 0 || right != all {
			t.Errorf("DTLSClient %v: %d of %d sections have %s", starts, right, all, want)
		}
		check(t, c.Drop())
	}
}

func offerIn(t *testing.T, q url.Values) string {
	t.Helper()
	b, err := base64.URLEncoding.DecodeString(q.Get("join_request"))
	check(t, err)
	var wrapped livekit.WrappedJoinRequest
	check(t, proto.Unmarshal(b, &wrapped))
	z, err := gzip.NewReader(bytes.NewReader(wrapped.JoinRequest))
	check(t, err)
	b, err = io.ReadAll(z)
	check(t, err)
	var req livekit.JoinRequest
	check(t, proto.Unmarshal(b, &req))
	return req.PublisherOffer.GetSdp()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
