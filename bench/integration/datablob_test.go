package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// A blob stored by a participant can be fetched from another region. Requesting an unknown blob, or one on an
// unreachable node, returns an error.
func TestBlobsAcrossNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 44, 20*time.Millisecond, "paris", "lyon")
		responses := make(chan *livekit.SignalResponse, 16)
		listen := client.Options{OnSignal: func(m *livekit.SignalResponse) {
			if m.GetStoreDataBlobResponse() != nil || m.GetGetDataBlobResponse() != nil || m.GetRequestResponse() != nil {
				responses <- m
			}
		}}
		ann := c.JoinWith("paris", "standup", "ann", listen)
		bob := c.JoinWith("lyon", "standup", "bob", listen)
		bob.Wait("ann", func() bool { return len(bob.Participants()) == 1 })
		key := func(k string) *livekit.DataBlobKey {
			return &livekit.DataBlobKey{Key: &livekit.DataBlobKey_Generic{Generic: k}}
		}
		answer := func(cl *Client, m *livekit.SignalRequest) *livekit.SignalResponse {
			t.Helper()
			cl.Send(m)
			select {
			case a := <-responses:
				return a
			case <-time.After(waitTimeout):
				t.Fatal("no answer")
				return nil
			}
		}
		get := func(id uint32, k string) *livekit.SignalResponse {
			return answer(bob, &livekit.SignalRequest{Message: &livekit.SignalRequest_GetDataBlobRequest{
				GetDataBlobRequest: &livekit.GetDataBlobRequest{RequestId: id, ParticipantIdentity: "ann", Key: key(k)},
			}})
		}
		a := answer(ann, &livekit.SignalRequest{Message: &livekit.SignalRequest_StoreDataBlobRequest{
			StoreDataBlobRequest: &livekit.StoreDataBlobRequest{RequestId: 1, Blob: &livekit.DataBlob{Key: key("schema"), Contents: []byte("abc")}},
		}})
		if a.GetStoreDataBlobResponse().GetRequestId() != 1 {
			t.Fatal(a)
		}
		if a := get(2, "schema").GetGetDataBlobResponse(); a.GetRequestId() != 2 || string(a.GetBlob().GetContents()) != "abc" || a.GetBlob().GetKey().GetGeneric() != "schema" {
			t.Errorf("got %v", a)
		}
		if a := get(3, "other").GetRequestResponse(); a.GetRequestId() != 3 || a.GetReason() != livekit.RequestResponse_NOT_FOUND {
			t.Errorf("got %v", a)
		}
		c.Net.Cut("paris", "lyon")
		time.Sleep(time.Second / 2)
		if a := get(4, "schema").GetRequestResponse(); a.GetRequestId() != 4 || a.GetReason() != livekit.RequestResponse_NOT_FOUND {
			t.Errorf("while out of reach: %v", a)
		}
	})
}
