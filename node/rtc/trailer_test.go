package rtc

import "testing"

func TestWithoutTrailer(t *testing.T) {
	for payload, want := range map[string]string{
		"":                           "",
		"LKTS":                       "LKTS",
		"frame":                      "frame",
		"frame" + "ab\xf8LKTS":       "frame",
		"frame" + "\xfaLKTS":         "frame",
		"\xfaLKTS":                   "",
		"frame" + "\xfbLKTS":         "frame\xfbLKTS", // length is shorter than the trailer's suffix
		"frame" + "\x00LKTS":         "frame\x00LKTS", // length exceeds the payload
		"frame" + "ab\xf8LKTS" + "x": "frameab\xf8LKTSx",
	} {
		if got := string(withoutTrailer([]byte(payload))); got != want {
			t.Errorf("%q becomes %q, want %q", payload, got, want)
		}
	}
}
