package part

import (
	"testing"

	pb "maille/proto/sessions"
)

func TestMergedKeyExchange(t *testing.T) {
	for name, tt := range map[string]struct {
		next *pb.Session
		want string
	}{
		"another handshake": {&pb.Session{Transport: "udp", DtlsVersion: "1.2", KeyExchange: "X25519"}, "1.2X25519"},
		"no connection":     {&pb.Session{}, "1.3X25519MLKEM768"},
		"a v1.4.0 node":     {&pb.Session{Transport: "udp"}, ""},
	} {
		s := Merge([]*pb.Session{{Transport: "udp", DtlsVersion: "1.3", KeyExchange: "X25519MLKEM768"}, tt.next})
		if got := s.DtlsVersion + s.KeyExchange; got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
		if first := s.Legs[0]; first.DtlsVersion != "1.3" || first.KeyExchange != "X25519MLKEM768" {
			t.Errorf("%s: the first leg is %v", name, first)
		}
	}
}
