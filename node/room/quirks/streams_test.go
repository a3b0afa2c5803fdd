package quirks

import (
	"testing"

	"maille/proto/livekit"
)

func TestRaisesStreamAbort(t *testing.T) {
	for c, want := range map[*livekit.ClientInfo]bool{
		nil:                          false,
		{Sdk: livekit.ClientInfo_GO}: false,
		{Sdk: livekit.ClientInfo_JS, ClientProtocol: 1}:      false,
		{Sdk: livekit.ClientInfo_JS, ClientProtocol: 2}:      true,
		{Sdk: livekit.ClientInfo_JS, OtherSdks: BuiltInPage}: true,
		{Sdk: livekit.ClientInfo_PYTHON, Version: "1.1.14"}:  false,
		{Sdk: livekit.ClientInfo_PYTHON, Version: "1.1.15"}:  true,
		{Sdk: livekit.ClientInfo_PYTHON, Version: "1.4.0"}:   true,
	} {
		if got := RaisesStreamAbort(c); got != want {
			t.Errorf("%v: got %v", c, got)
		}
	}
}
