package signal

import (
	"testing"

	"maille/node/room/quirks"
	"maille/proto/livekit"
)

func TestWebKitIsRecognizedByItsUserAgent(t *testing.T) {
	const (
		engine = " AppleWebKit/605.1.15 (KHTML, like Gecko)"
		mac    = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7)"
		iPhone = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X)"
	)
	for ua, want := range map[string]bool{
		mac + engine + " Version/18.5 Safari/605.1.15":             true,
		mac + engine + " CriOS/139 Version/11.1.1 Safari/605.1.15": true,
		mac + engine + " FxiOS/141.0 Safari/605.1.15":              true,
		mac + engine:                       true,
		iPhone + engine + " Mobile/15E148": true,
		iPhone + engine + " EdgiOS/139.0 Version/18.0 Safari/604.1": true,
		mac + " AppleWebKit/537.36 Chrome/139.0.0.0 Safari/537.36":  false,
		mac + " Gecko/20100101 Firefox/141.0":                       false,
		"Mozilla/5.0 (OBS-Studio/32.0.0; Mac OS X; en-US)":          false,
		"Meet/1 CFNetwork/3826.500.131 Darwin/24.5.0":               false,
	} {
		c := new(livekit.ClientInfo)
		fillFromUserAgent(c, ua)
		if got := quirks.Of(c, false).Has(quirks.NoAV1); got != want {
			t.Errorf("%s: WebKit is %t, want %t", ua, got, want)
		}
	}
}
