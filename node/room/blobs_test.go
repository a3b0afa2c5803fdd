package room

import (
	"slices"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"maille/node/signal"
	"maille/proto/livekit"
)

func schemaKey() *livekit.DataBlobKey {
	return &livekit.DataBlobKey{Key: &livekit.DataBlobKey_Generic{Generic: "schema"}}
}

func storeBlob(blob *livekit.DataBlob) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_StoreDataBlobRequest{StoreDataBlobRequest: &livekit.StoreDataBlobRequest{Blob: blob}}}
}

func (d *clientSocket) getBlob(identity string) *livekit.SignalResponse {
	all := d.ask(&livekit.SignalRequest{Message: &livekit.SignalRequest_GetDataBlobRequest{
		GetDataBlobRequest: &livekit.GetDataBlobRequest{ParticipantIdentity: identity, Key: schemaKey()},
	}})
	return all[slices.IndexFunc(all, func(m *livekit.SignalResponse) bool {
		return m.GetGetDataBlobResponse() != nil || m.GetRequestResponse() != nil
	})]
}

func TestStoringABlobNeedsAGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		for grants, want := range map[struct{ metadata, data bool }]livekit.RequestResponse_Reason{
			{}: livekit.RequestResponse_NOT_ALLOWED, {metadata: true}: livekit.RequestResponse_OK, {data: true}: livekit.RequestResponse_OK,
		} {
			d := s.join("ann", single, func(j *signal.Join) {
				j.Claims.Video.CanUpdateOwnMetadata, j.Claims.Video.CanPublishData = &grants.metadata, &grants.data
			})
			if got := d.result(storeBlob(&livekit.DataBlob{Key: schemaKey()})); got != want {
				t.Errorf("%+v: %v, want %v", grants, got, want)
			}
		}
	})
}

func TestBlobRequestDoesNotRevealAHiddenParticipant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.join("ghost", single, func(j *signal.Join) { j.Claims.Video.Hidden = true }).ask(storeBlob(&livekit.DataBlob{Key: schemaKey()}))
		bob := s.join("bob", single)
		if hidden, absent := bob.getBlob("ghost"), bob.getBlob("absent"); !proto.Equal(hidden, absent) {
			t.Errorf("got %v for a hidden participant, and %v for an absent one", hidden, absent)
		}
	})
}

func TestUnknownFieldsOfABlobAreNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		ann, blob := s.join("ann", single), &livekit.DataBlob{Key: schemaKey(), Contents: []byte("abc")}
		ann.ask(storeBlob(padded(proto.CloneOf(blob), 1<<20)))
		if got := s.join("bob", single).getBlob("ann").GetGetDataBlobResponse().GetBlob(); !proto.Equal(got, blob) {
			t.Errorf("got a blob of %d bytes", proto.Size(got))
		}
		if got := ann.result(storeBlob(&livekit.DataBlob{Key: padded(schemaKey(), 2000)})); got != livekit.RequestResponse_INVALID_REQUEST {
			t.Errorf("a key with 2 kB of unknown fields: %v", got)
		}
	})
}
