package signal

import (
	"strings"

	"maille/proto/livekit"
)

// browsers is searched in order, because the User-Agent of Edge and other Chromium-based browsers also mentions Chrome.
var browsers = []struct{ token, name string }{
	{"Edg/", "edge"},
	{"OPR/", "opera"},
	{"SamsungBrowser/", "samsung internet"},
	{"Firefox/", "firefox"},
	{"FxiOS/", "firefox"},
	{"CriOS/", "chrome"},
	{"Chrome/", "chrome"},
	{"Version/", "safari"},
	{"AppleWebKit/", "safari"}, // a web view in an app, which has Safari's engine but not its version
}

var systems = []struct{ token, name string }{
	{"iPhone", "ios"},
	{"iPad", "ios"},
	{"iOS/", "ios"}, // CriOS, FxiOS or EdgiOS on an iPad, which claims to be a Mac
	{"Android", "android"},
	{"Windows", "windows"},
	{"CrOS", "chrome os"},
	{"Mac OS X", "mac os x"},
	{"Linux", "linux"},
}

// fillFromUserAgent sets the browser and OS from the User-Agent header if the client did not send them. The room needs
// them, because some browsers offer codecs that they cannot decode.
func fillFromUserAgent(c *livekit.ClientInfo, ua string) {
	ua = ua[:min(len(ua), 2*maxClientField)]
	if c.Browser == "" {
		for _, b := range browsers {
			_, rest, found := strings.Cut(ua, b.token)
			if !found || b.token == "Version/" && !strings.Contains(rest, "Safari/") {
				continue
			}
			c.Browser = b.name
			if c.BrowserVersion == "" && b.token != "AppleWebKit/" {
				c.BrowserVersion = leadingVersion(rest)
			}
			break
		}
	}
	if c.Os == "" {
		for _, s := range systems {
			if strings.Contains(ua, s.token) {
				c.Os = s.name
				break
			}
		}
	}
	c.Browser, c.Os = strings.ToLower(c.Browser), strings.ToLower(c.Os)
}

func leadingVersion(s string) string {
	end := strings.IndexFunc(s, func(r rune) bool { return r != '.' && (r < '0' || r > '9') })
	if end < 0 {
		end = len(s)
	}
	return s[:min(end, 32)]
}
