package api

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// RPC errors map to the same Twirp codes as on LiveKit's server.
func TestCodeOf(t *testing.T) {
	for text, want := range map[string]string{
		"RpcError 1400: Method not supported at destination": "invalid_argument",
		"RpcError 1402: Request payload too large":           "malformed",
		"RpcError 1500: Application error: data":             "internal",
		"RpcError 1501: Connection timeout":                  "canceled",
		"RpcError 1503: Recipient disconnected":              "unavailable",
		"RpcError 7: of an application":                      "internal",
		"something else":                                     "aborted",
	} {
		if got := codeOf(status.Error(codes.Aborted, text)).name; got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
	if got := codeOf(status.Error(codes.NotFound, "RpcError 1400: x")).name; got != "not_found" {
		t.Errorf("another code: %s", got)
	}
}
