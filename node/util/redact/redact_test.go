package redact

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"

	"maille/node/limits/destination"
	"maille/proto/livekit"
)

var urls = map[string]string{
	"":                               "",
	"rtmp://host/live2/abcSECRETxyz": "rtmp://host/live2/{abc...xyz}",
	"RTMPS://host:443/app/abcSECRETxyz live=1":    "rtmps://host:443/app/{abc...xyz}",
	"rtmp://host/app/abcSECRETxyz/":               "rtmp://host/app/{abc...xyz}/",
	"rtmp://host/app/SECRET/abcSECRETxyz":         "rtmp://host/app/{...}/{abc...xyz}",
	"rtmp://host/app/SECRET":                      "rtmp://host/app/{S...T}",
	"rtmp://host/app/ab":                          "rtmp://host/app/{...}",
	"rtmp://host/app/éééééé":                      "rtmp://host/app/{...}",
	"rtmp://host/abcSECRETxyz?sign=SECRET":        "rtmp://host/{abc...xyz}?sign={...}",
	"rtmp://ann:SECRET@host":                      "rtmp://host",
	"twitch://abcSECRETxyz":                       "twitch://{abc...xyz}",
	"youtube://SECRET":                            "youtube://{...}",
	"srt://host:1?streamid=a&passphrase=SECRET":   "srt://host:1?streamid={...}&passphrase={...}",
	"srt://host:1?streamid=#!::u=SECRET":          "srt://host:1?streamid={...}",
	"srt://host:1#SECRET?a=b":                     "srt://host:1#{...}",
	"rtmp://host/live2?backup=1/abcSECRETxyz":     "rtmp://host/live2?backup={...}/{abc...xyz}",
	"rtmp://host/SECRET?sign=SECRET/abcSECRETxyz": "rtmp://host/{...}?sign={...}/{abc...xyz}",
	"rtmp://host/app?t=SECRET#SECRET/SECRET":      "rtmp://host/{a...p}?t={...}#{...}",
	"wss://ann:SE@CRET@[::1]:8/listen?SECRET":     "wss://[::1]:8/listen?{...}",
	"wss://host/listen/secret?SECRET==":           "wss://host/listen/{...}?{...}",
	"wss://host/SECRET#SECRET":                    "wss://host/{...}#{...}",
	"wss://ann:SECRET/x@host":                     "wss://{...}",
	"wss://host\n/":                               "wss://{...}",
	"https://host/api/v1.0/webhooks-livekit/":     "https://host/api/v1.0/webhooks-livekit/",
	"https://host/services/T01/B02/SECRET":        "https://host/services/{...}/{...}/{...}",
	"https://host/hook;id=SECRET":                 "https://host/{...}",
	"sip:ann:SECRET@host:5060;x=SECRET?y=z":       "sip:host:5060",
	"host/app/SECRET":                             "{...}",
	"ann:SECRET@host":                             "{...}",
	" rtmp://host/app/SECRET":                     "{...}",
}

func TestURL(t *testing.T) {
	for raw, want := range urls {
		if got := URL(raw); got != want {
			t.Errorf("URL(%q) = %q, want %q", raw, got, want)
		}
	}
}

func FuzzURL(f *testing.F) {
	for raw := range urls {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		once := URL(raw)
		if twice := URL(once); twice != once {
			t.Errorf("%q becomes %q, then %q", raw, once, twice)
		}
		if strings.ContainsFunc(once, func(r rune) bool { return r < ' ' }) {
			t.Errorf("%q contains a control character", once)
		}
	})
}

func TestMatches(t *testing.T) {
	for _, tc := range []struct {
		raw, given string
		want       bool
	}{
		{"rtmp://host/app/abcSECRETxyz", "rtmp://host/app/abcSECRETxyz", true},
		{"rtmp://host/app/abcSECRETxyz", "rtmp://host/app/{abc...xyz}", true},
		{"rtmp://host/app/abcSECRETxyz", "rtmp://host/app/abcOTHERxyz", false},
		{"rtmp://host/app/abcSECRETxyz", "rtmp://host/app/{abd...xyz}", false},
		{"rtmp://host/app/stream1", "rtmp://host/app/{st...m1}", true},
		{"srt://host:1?streamid=#!::r=a", "srt://host:1?streamid={...}#{...}", true},
		{"srt://host:1?streamid=a", "srt://host:1?streamid=b", false},
	} {
		if got := Matches(tc.raw, tc.given); got != tc.want {
			t.Errorf("Matches(%q, %q) = %t", tc.raw, tc.given, got)
		}
	}
}

func TestMessage(t *testing.T) {
	event := &livekit.WebhookEvent{EgressInfo: &livekit.EgressInfo{Request: &livekit.EgressInfo_Egress{Egress: &livekit.StartEgressRequest{
		Outputs:  []*livekit.Output{{Config: &livekit.Output_Stream{Stream: &livekit.StreamOutput{Urls: slices.Collect(maps.Keys(urls))}}}},
		Storage:  &livekit.StorageConfig{Provider: &livekit.StorageConfig_S3{S3: &livekit.S3Upload{Secret: "SECRET", Endpoint: "ann:SECRET@host"}}},
		Webhooks: []*livekit.WebhookConfig{{Url: "https://host/?SECRET", SigningKey: "SECRET"}},
	}}}}
	if text := Message(event).String(); strings.Contains(text, "SECRET") || !strings.Contains(text, "{secret}") {
		t.Error(text)
	}
	if text := ExceptWebhooks(event).String(); strings.Count(text, "SECRET") != 2 {
		t.Error(text)
	}
}

func TestError(t *testing.T) {
	//lint:ignore SA1007 the error is the subject of the test
	_, malformed := url.Parse("https://ann:SECRET/x@host")
	request := &url.Error{Op: "Post", URL: `https://SECRET:***@host/hook?a=" SECRET`, Err: io.EOF}
	for err, want := range map[error]string{
		request:                                `Post "https://host/hook?a={...}": EOF`,
		fmt.Errorf("webhook: %v", request):     `webhook: Post "https://host/hook?a={...}": EOF`,
		errors.Join(io.EOF, malformed):         "EOF\n" + `"https://{...}" is not a valid URL`,
		errors.New("ws://host?a=SECRET: gone"): "ws://host?a={...}: gone",

		&url.Error{Op: "Get", URL: "host/SECRET", Err: io.EOF}: `Get "{...}": EOF`,
	} {
		if got := Error(err); got.Error() != want || !errors.Is(got, err) {
			t.Errorf("Error(%q) = %q, want %q", err, got, want)
		}
	}
	if Error(nil) != nil || ConnectionError(nil) != nil {
		t.Error("nil became an error")
	}
}

func TestConnectionError(t *testing.T) {
	certificate := &x509.Certificate{DNSNames: []string{"SECRET"}}
	for want, cause := range map[string]error{
		"unexpected response": errors.New(`malformed HTTP response "SECRET"`),
		"no such host":        &net.DNSError{Server: "SECRET", IsNotFound: true},
		"connection refused":  &net.OpError{Op: "dial", Net: "SECRET", Err: syscall.ECONNREFUSED},
		"destinations.deny":   &net.OpError{Op: "dial", Net: "SECRET", Err: new(destination.DeniedError)},
		"this host name":      &tls.CertificateVerificationError{Err: x509.HostnameError{Certificate: certificate, Host: "host"}},
		"timeout":             context.DeadlineExceeded,
	} {
		got := ConnectionError(&url.Error{Op: "Get", URL: "https://host/SECRET", Err: cause})
		if !strings.Contains(got.Error(), want) || strings.Contains(got.Error(), "SECRET") || !errors.Is(got, cause) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
