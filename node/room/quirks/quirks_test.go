package quirks

import (
	"slices"
	"testing"

	"maille/proto/livekit"
)

func TestQuirks(t *testing.T) {
	web := QuietAfterRejoin | ForgetsVideoLimits | ShortResend | DepartureBySid | IgnoresFirstLeave
	webKit := FreshSections | NoAV1
	old := StreamIsTrack | KnowsSids | AnswersAreFailures
	const rust = RejoinsOnLeave | FragileResume | OmitsDataTrackChannel | DropsUnlisted | LosesDataRequests | LosesMutes
	for _, tt := range []struct {
		name   string
		client *livekit.ClientInfo
		single bool
		want   Quirk
	}{
		{"no client info", nil, false, FixedCertificate | TrackByPacket | NoInactiveSections | old},
		{"Go SDK", &livekit.ClientInfo{Sdk: livekit.ClientInfo_GO, Protocol: 17}, true, FixedCertificate | TrackByPacket},
		{"Go SDK on two connections", &livekit.ClientInfo{Sdk: livekit.ClientInfo_GO, Protocol: 17}, false, FixedCertificate | TrackByPacket | NoInactiveSections},
		{"Chromium", &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "chrome", Protocol: 17}, false, web},
		{"Chromium on one connection", &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "chrome", Protocol: 17}, true, AV1NeedsDescriptor | web},
		{"Firefox", &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "firefox", Protocol: 17}, false, FixedCertificate | AnswerBeforeMedia | SmallBundle | web},
		{
			"Firefox on one connection", &livekit.ClientInfo{
				Sdk: livekit.ClientInfo_JS, Browser: "firefox",
				Protocol: 17,
			}, true,
			FixedCertificate | AnswerBeforeMedia | SmallBundle | NoInactiveSections | AV1NeedsDescriptor |
				AV1OneLayerWithoutDescriptor | web,
		},
		{"Firefox on iOS", &livekit.ClientInfo{
			Sdk: livekit.ClientInfo_JS, Browser: "Firefox", Os: "iOS",
			Protocol: 17,
		}, false, web | webKit},
		{
			"Safari", &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "safari", Protocol: 17}, false,
			web | webKit,
		},
		{
			"WHEP in Safari", &livekit.ClientInfo{OtherSdks: ViaHTTP, Browser: "safari", Protocol: 17}, true,
			FixedCertificate | AV1NeedsDescriptor | OneOffer | NoAV1,
		},
		{"Swift SDK", &livekit.ClientInfo{Sdk: livekit.ClientInfo_SWIFT, Os: "ios", Protocol: 16}, false, SyncAfterConnect},
		{"Swift SDK on one connection", &livekit.ClientInfo{Sdk: livekit.ClientInfo_SWIFT, Os: "ios", Protocol: 16}, true, 0},
		{"Android SDK", &livekit.ClientInfo{Sdk: livekit.ClientInfo_ANDROID, Protocol: 13}, false, IgnoresCloseFrame | AnswersAreFailures},
		{"Flutter SDK", &livekit.ClientInfo{Sdk: livekit.ClientInfo_FLUTTER, Protocol: 16}, false, RejoinsOnLeave},
		{"a browser without an SDK", &livekit.ClientInfo{Browser: "chrome", Protocol: 17}, false, FixedCertificate},
		{"Rust SDK", &livekit.ClientInfo{Sdk: livekit.ClientInfo_RUST, Protocol: 17}, false, rust},
		{"Rust SDK on one connection", &livekit.ClientInfo{Sdk: livekit.ClientInfo_RUST, Protocol: 17}, true, rust},
		{"Python SDK", &livekit.ClientInfo{Sdk: livekit.ClientInfo_PYTHON, Protocol: 17}, false, rust},
		{"WHIP", &livekit.ClientInfo{OtherSdks: ViaHTTP, Protocol: 17}, true, FixedCertificate | TrackByPacket | AV1NeedsDescriptor | OneOffer},
		{"protocol 9", &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Protocol: 9}, false, old | web},
		{"protocol 10", &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Protocol: 10}, false, KnowsSids | AnswersAreFailures | web},
		{"protocol 12", &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Protocol: 12}, false, AnswersAreFailures | web},
	} {
		if got := Of(tt.client, tt.single); got != tt.want {
			t.Errorf("%s: quirks %b, want %b", tt.name, got, tt.want)
		}
	}
}

func TestEarlyResendByVersion(t *testing.T) {
	for version, want := range map[string]bool{
		"": false, "1.1": false, "2.5.10": false, "2.26.0": false, "2.26.3": true, "2.100.0": true, "3.0.0-rc.1": true,
	} {
		for _, browser := range []string{"chrome", "firefox"} {
			c := &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Version: version, Browser: browser}
			if got := Of(c, true).Has(EarlyResend); got != (want && browser == "chrome") {
				t.Errorf("livekit-client %q in %s: EarlyResend is %t", version, browser, got)
			}
		}
	}
}

func TestPaddingOnlyForKnownReceivers(t *testing.T) {
	for sdk, want := range map[livekit.ClientInfo_SDK]bool{
		livekit.ClientInfo_JS: true, livekit.ClientInfo_PYTHON: true,
		livekit.ClientInfo_GO: false, livekit.ClientInfo_ESP32: false, livekit.ClientInfo_UNKNOWN: false, 99: false,
	} {
		if got := AcceptsPadding(&livekit.ClientInfo{Sdk: sdk}); got != want {
			t.Errorf("%v: padding %t, want %t", sdk, got, want)
		}
	}
}

func TestPublishableCodecs(t *testing.T) {
	var all []*livekit.Codec
	for _, mime := range []string{"video/VP8", "video/H264", "video/VP9", "video/AV1", "video/H265", "audio/opus"} {
		all = append(all, &livekit.Codec{Mime: mime})
	}
	for _, tt := range []struct {
		name   string
		client *livekit.ClientInfo
		not    []string
	}{
		{"no client info", nil, nil},
		{"chrome", &livekit.ClientInfo{Browser: "chrome", Os: "linux"}, nil},
		{"safari", &livekit.ClientInfo{Browser: "Safari", BrowserVersion: "18.3"}, []string{"video/AV1"}},
		{"a later safari", &livekit.ClientInfo{Browser: "safari", BrowserVersion: "18.4.1"}, []string{"video/AV1", "video/VP9"}},
		{"safari 26", &livekit.ClientInfo{Browser: "safari", BrowserVersion: "26"}, []string{"video/AV1", "video/VP9"}},
		{"chrome on iOS", &livekit.ClientInfo{Browser: "chrome", Os: "iOS"}, []string{"video/AV1"}},
		{"firefox", &livekit.ClientInfo{Browser: "firefox", Os: "windows"}, []string{"video/H265"}},
		{"a phone with a broken encoder", &livekit.ClientInfo{Os: "android", DeviceModel: "Xiaomi 2201117TI"}, []string{"video/H264"}},
		{"firefox on linux", &livekit.ClientInfo{Browser: "firefox", Os: "Linux"}, []string{"video/H264", "video/H265"}},
	} {
		may := Publishable(all, tt.client)
		for _, c := range all {
			if slices.Contains(may, c) == slices.Contains(tt.not, c.Mime) {
				t.Errorf("%s: may publish %s: %v", tt.name, c.Mime, slices.Contains(may, c))
			}
		}
	}
}

func TestEagerHandshakeOnlyForChromium(t *testing.T) {
	for _, tt := range []struct {
		browser, version, os string
		want                 bool
	}{
		{"Chrome", "156.0.0.0", "Linux", true},
		{"Chrome", "156.0.0.0", "iOS", false},
		{"Chrome", "99.0", "Windows", false},
		{"Chrome", "", "", false},
		{"Firefox", "140.0", "Linux", false},
		{"Safari", "26.0", "macOS", false},
	} {
		c := &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: tt.browser, BrowserVersion: tt.version, Os: tt.os}
		if got := AcceptsEagerHandshake(c); got != tt.want {
			t.Errorf("%v: %t", c, got)
		}
	}
}
