package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
)

// From the packet with which a tone leaves one phone, to the room, and on to the packet that brings it to another phone.
func TestPhoneDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 206, 0, phones, "paris")
		c.backend("paris", &auth.Grants{SIPAdmin: true}).open("standup", "42")
		ann := c.Join("paris", "standup", "ann")
		speaker := c.telephone("paris", "+33601")
		defer speaker.close()
		time.Sleep(7 * time.Millisecond) // calls are not in step
		listener := c.telephone("paris", "+33602")
		defer listener.close()
		speaker.press("42#")
		listener.press("42#")
		ann.Wait("both callers", func() bool { return len(ann.Participants()) == 2 })
		voice := ann.Participants()["sip_+33601"].Tracks[0].Sid
		speaker.tone.Store(tones[0])
		ann.WaitPackets(voice, 50)
		speaker.tone.Store(0)
		time.Sleep(8 * time.Second) // the greeting ends
		until := func(done func() bool) (took time.Duration) {
			for ; !done() && took < time.Second; took += time.Millisecond {
				time.Sleep(time.Millisecond)
			}
			return took
		}
		sent, heard := speaker.at.Load(), ann.Track(voice).Packets.Load()
		speaker.tone.Store(tones[0])
		until(func() bool { return speaker.at.Load() != sent })
		in := until(func() bool { return ann.Track(voice).Packets.Load() > heard })
		out := until(listener.loud.Load)
		t.Logf("to the room %v, from the room %v", in, out)
		if in == 0 || out == 0 || max(in, out) > 100*time.Millisecond {
			t.Errorf("the sound takes %v to the room, and %v from there", in, out)
		}
	})
}
