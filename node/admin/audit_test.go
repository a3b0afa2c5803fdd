package admin

import (
	"testing"

	"maille/node/audit"
	adminpb "maille/proto/admin"
)

func TestActionNamesBothKeysOfARotation(t *testing.T) {
	req := &adminpb.ChangeKeyRequest{Action: "add", Kind: "api", Replaces: "APIold"}
	got := action(caller{name: "uid 0"}, "ChangeKey", req, &adminpb.ChangeKeyResponse{Id: "APInew", Secret: "secret"}, nil)
	if want := (audit.Action{Method: "ChangeKey add api", Caller: "uid 0", Target: "APInew replaces APIold", Result: "ok"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
