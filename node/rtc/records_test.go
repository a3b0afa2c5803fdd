package rtc

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/pion/dtls/v3"
	"github.com/pion/webrtc/v4"
)

// A client's data arrives with every cipher suite, whichever side is the DTLS server.
func TestDataAfterEveryHandshake(t *testing.T) {
	for _, suite := range []dtls.CipherSuiteID{dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, dtls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384} {
		for _, role := range []webrtc.DTLSRole{webrtc.DTLSRoleClient, webrtc.DTLSRoleServer} {
			t.Run(fmt.Sprintf("%s/client is %s", dtls.CipherSuiteName(suite), role), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newTestEnv(t)
					defer w.close()
					d := w.downlink(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) {
						s.SetDTLSCipherSuites(suite)
						w.check(s.SetAnsweringDTLSRole(role))
					})
					defer d.pc.GracefulClose()
					in := d.reliable()
					w.check(d.peer.Negotiate())
					w.wait("the client's channel", func() bool { return in.dc.Load() != nil })
					w.check(in.reply("hello"))
					w.wait("the client's message", func() bool { return d.hasMessage("_reliable hello") })
				})
			})
		}
	}
}

// The filter drops application data that arrives before the keys or in plaintext, and records of unknown types.
func TestNoDataWithoutKeys(t *testing.T) {
	passes := func(b []byte) bool {
		_, ok := newRecordConn(nil).put(b, false, 0)
		return ok
	}
	for name, b := range map[string][]byte{
		"encrypted data":                {typeData, 0xfe, 0xfd, 0, 1, 0, 0, 0, 0, 0, 1, 0, 1, 0},
		"data in the clear":             {typeData, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 0},
		"a record past the end":         {typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 9, 0},
		"a connection ID":               {0x3f, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0},
		"half a unified header":         {0x2e, 0, 0, 0},
		"a unified record past the end": {0x2e, 0, 0, 0, 2, 0},
		"data behind a handshake": {
			typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0,
			typeData, 0xfe, 0xfd, 0, 1, 0, 0, 0, 0, 0, 1, 0, 1, 0,
		},
	} {
		if passes(b) {
			t.Errorf("%s passed", name)
		}
	}
	if !passes([]byte{typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 0}) {
		t.Error("a handshake did not pass")
	}
}

// FuzzRecordFilter checks that no application data passes the filter in plaintext or before the keys.
func FuzzRecordFilter(f *testing.F) {
	f.Add([]byte{typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 2}, false)
	f.Add([]byte{typeData, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 30, 29: 0, 42: 0}, true)
	f.Fuzz(func(t *testing.T, b []byte, secured bool) {
		_, passed := newRecordConn(nil).put(b, secured, 0)
		for rest := b; passed && len(rest) > 0; {
			rec, more, ok := split(rest)
			if !ok || rec[0] == typeData && (!secured || rec[3]|rec[4] == 0) {
				t.Fatalf("passed %x", b)
			}
			rest = more
		}
	})
}
