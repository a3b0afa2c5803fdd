package forward

import (
	"testing"
	"time"
)

func TestFormat(t *testing.T) {
	l := Line{Time: time.Date(2026, 1, 2, 3, 4, 5, 123456789, time.UTC), Event: "join", JSON: []byte(`{"room":"é"}`)}
	const rfc5424 = `<86>1 2026-01-02T03:04:05.123456Z paris maille-audit - join - {"room":"é"}`
	for transport, want := range map[string]string{
		"udp": rfc5424, "tcp": "75 " + rfc5424, "tls": "75 " + rfc5424,
		"unix": "<86>" + l.Time.Local().Format(time.Stamp) + ` maille-audit: {"room":"é"}` + "\n",
		"journal": "PRIORITY=6\nSYSLOG_FACILITY=10\nSYSLOG_IDENTIFIER=maille-audit\nMAILLE_NODE=paris\n" +
			"MAILLE_EVENT=join\nMESSAGE={\"room\":\"é\"}\n",
	} {
		if got := format(Config{Transport: transport, Node: "paris", Facility: 10}, l); string(got) != want {
			t.Errorf("%s:\n got %q\nwant %q", transport, got, want)
		}
	}
}
