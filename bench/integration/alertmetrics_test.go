package integration

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/https/certificate/certtest"
)

// The expiry follows a renewal even if no client connects.
func TestTURNCertificateExpiryIsExported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const domain = "turn.example.org"
		path, issued := certtest.File(t, time.Hour, domain), time.Now()
		c := StartWith(t, 1, 0, func(cfg *config.Config) {
			cfg.TURN = config.TURN{TLS: 5349, Domain: domain, Cert: path, Key: path}
		}, "paris")
		want := func(expiry time.Time) {
			t.Helper()
			if got := c.Metrics("paris")["maille_turn_certificate_expiry_timestamp_seconds"]; int64(got) != expiry.Unix() {
				t.Errorf("the certificate expires at %v, want %v", time.Unix(int64(got), 0), expiry)
			}
		}
		want(issued.Add(time.Hour))
		check(t, os.Rename(certtest.File(t, 48*time.Hour, domain), path))
		want(time.Now().Add(48 * time.Hour))
	})
}

func TestLateSubtitlesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 1, nil, "paris")
		ann := c.talker("paris", "ann")
		c.transcribe("paris", "")
		c.server.behave(50*time.Second, false)
		ann.say()
		c.Part()
		time.Sleep(2 * time.Minute)
		m := c.Metrics("paris")
		late, expired := m[`maille_transcribe_utterances_total{result="late"}`], m[`maille_transcribe_utterances_total{result="expired"}`]
		if late+expired != 1 {
			t.Errorf("%v utterances were late, and %v expired", late, expired)
		}
	})
}
