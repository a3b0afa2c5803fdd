package sip

import "testing"

func TestDTMFReceiver(t *testing.T) {
	var e dtmfReceiver
	got := ""
	for _, p := range []struct {
		timestamp uint32
		payload   []byte
	}{
		{100, []byte{1, 10, 0, 160}}, {100, []byte{1, 10, 1, 64}}, {100, []byte{1, 0x8a, 1, 64}}, {100, []byte{1, 0x8a, 1, 64}}, // a single digit
		{900, []byte{1, 10, 0, 160}}, {100, []byte{1, 0x8a, 1, 64}}, // the same digit again, then a late packet of the first
		{1700, []byte{10, 10, 0, 160}}, {2500, []byte{11, 10, 0, 160}}, {3300, []byte{16, 10, 0, 160}}, {4000, []byte{5}}, {4000, nil},
	} {
		if k, ok := e.receive(p.timestamp, p.payload); ok {
			got += string(k)
		}
	}
	if got != "11*#" {
		t.Errorf("keys %q", got)
	}
}

func TestParseInfoDTMF(t *testing.T) {
	for _, tc := range []struct{ kind, body, want string }{
		{"application/dtmf-relay", "Signal=5\r\nDuration=160\r\n", "5"},
		{"application/dtmf-relay", "Signal= #\nDuration=160", "#"},
		{"application/DTMF-relay;charset=x", "Duration=160\r\nSignal=*", "*"},
		{"application/dtmf", "11", "#"},
		{"application/dtmf", "7\r\n", "7"},
		{"application/dtmf-relay", "Duration=160", ""},
		{"application/dtmf-relay", "Signal", ""},
		{"application/dtmf", "", ""},
		{"text/plain", "5", ""},
	} {
		if k, ok := parseInfoDTMF(tc.kind, tc.body); ok != (tc.want != "") || ok && string(k) != tc.want {
			t.Errorf("%s %q: %q %v, want %q", tc.kind, tc.body, k, ok, tc.want)
		}
	}
}
