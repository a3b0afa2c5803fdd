package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	"maille/proto/livekit"
)

func startDialIn(t *testing.T, seed uint64) (c *Cluster, host *visitor, dial func(number string) *telephone) {
	c = StartWith(t, seed, 0, func(cfg *config.Config) {
		enableInboundSIP(cfg)
		cfg.Meetings.Enabled, cfg.Meetings.DialInNumber = true, "+33 100"
	}, "paris")
	c.Single = true
	m := c.createMeeting("paris", "link")
	return c, c.visit("paris", "Host", m.HostLink).enters("host"), func(number string) *telephone {
		p := c.telephone("paris", number)
		time.Sleep(110 * time.Millisecond) // until the mock's RTP clock runs, two equal digits would look like one
		p.press(m.Pin)
		time.Sleep(propagation)
		return p
	}
}

func (v *visitor) seesCaller(name string) *livekit.ParticipantInfo {
	for _, p := range v.Participants() {
		if p.Name == name {
			return p
		}
	}
	v.c.t.Fatalf("%s is not in the meeting", name)
	return nil
}

func TestCallerOnHoldHearsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, host, dial := startDialIn(t, 7306)
		juror, candidate := dial("+33601"), dial("+33602")
		defer juror.close()
		defer candidate.close()
		juror.tone.Store(tones[1])
		candidate.waitTone(1, true)
		host.act("hold", object{"identity": host.seesCaller("Phone 3602").Identity})
		for range 3 {
			time.Sleep(2 * time.Second)
			if strength := candidate.heard[1].Load(); strength > 10 || candidate.ended.Load() {
				t.Fatalf("on hold, the caller hears the meeting at %d; the call has ended: %t", strength,
					candidate.ended.Load())
			}
		}
		host.answer("admit", "Phone 3602")
		candidate.waitTone(1, true)
	})
}

func TestCallerEntersALargeMeetingMuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, dial := startDialIn(t, 7307)
		for i := range 28 {
			guest := c.visit("paris", fmt.Sprint("Guest ", i), "/m/"+host.id+"/"+host.link).gets("guest")
			c.join("paris", "paris", "", client.Options{Token: guest.firstToken, NoAutoSubscribe: true})
		}
		for i, muted := range []bool{false, true} {
			defer dial(fmt.Sprint("+3360", i)).close()
			if got := host.seesCaller(fmt.Sprint("Phone 360", i)).Tracks[0].Muted; got != muted {
				t.Errorf("participant %d is muted: %t", 30+i, got)
			}
		}
	})
}
