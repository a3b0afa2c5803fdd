package config

import (
	"errors"
	"strings"
	"testing"
)

func TestIngressValidation(t *testing.T) {
	for want, in := range map[string]Ingress{
		"":                             {RTMP: 1935, SRT: 1935, RTMPBaseURL: "rtmps://example.org/live", WHIPBaseURL: "https://example.org/w"},
		"already used by ports.signal": {RTMP: 7880},
		"already used by ports.link":   {SRT: 7883},
		"starts with rtmp://":          {RTMPBaseURL: "example.org/live"},
		"starts with https://":         {WHIPBaseURL: "wss://example.org/w"},
	} {
		v := &validation{c: Default()}
		v.c.Ingress = in
		v.ports()
		v.ingress()
		if err := errors.Join(v.errs...); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", in, err, want)
		}
	}
}
