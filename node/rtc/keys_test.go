package rtc

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/track"
)

// Media flows with every combination of handshake parameters, whichever side is the DTLS server.
func TestMediaAfterEveryHandshake(t *testing.T) {
	for _, profile := range []dtls.SRTPProtectionProfile{dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80} {
		for _, suite := range []dtls.CipherSuiteID{dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, dtls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384} {
			for _, extended := range []dtls.ExtendedMasterSecretType{dtls.RequireExtendedMasterSecret, dtls.DisableExtendedMasterSecret} {
				for _, role := range []webrtc.DTLSRole{webrtc.DTLSRoleClient, webrtc.DTLSRoleServer} {
					t.Run(fmt.Sprintf("%#04x/%s/extended %t/client is %s", uint16(profile), dtls.CipherSuiteName(suite), extended != dtls.DisableExtendedMasterSecret, role), func(t *testing.T) {
						testHandshake(t, func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) {
							s.SetSRTPProtectionProfiles(profile)
							s.SetDTLSCipherSuites(suite)
							s.SetDTLSExtendedMasterSecret(extended)
							if err := s.SetAnsweringDTLSRole(role); err != nil {
								t.Fatal(err)
							}
						})
					})
				}
			}
		}
	}
}

func testHandshake(t *testing.T, change func(*webrtc.SettingEngine, *webrtc.MediaEngine)) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink(change)
		defer d.pc.GracefulClose()
		tr := track.New("TR_AM", relay.Audio, webrtc.MimeTypeOpus, track.WithClock(w.now))
		defer tr.Close()
		_, err := d.peer.Subscribe(watchMic, tr)
		w.check(err)
		w.wait("subscribed", func() bool { return tr.Stats().Sinks == 1 })
		f := newPacketFeed(webrtc.MimeTypeOpus, 80)
		for range 100 {
			f.push(tr)
			time.Sleep(20 * time.Millisecond)
		}
		if _, packets := d.got("TR_AM"); len(packets) < 95 {
			t.Errorf("%d packets of 100", len(packets))
		}
	})
}
