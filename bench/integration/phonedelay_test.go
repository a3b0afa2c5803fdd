package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
)

// TestPhoneDelay measures two latencies for the first packet of a tone: from one phone to the room, and from the room
// to another phone.
func TestPhoneDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 206, 0, enableInboundSIP, "paris")
		c.backend("paris", &auth.Grants{SIPAdmin: true}).createDispatchRule("standup", "42")
		ann := c.Join("paris", "standup", "ann")
		speaker := c.telephone("paris", "+33601")
		defer speaker.close()
		time.Sleep(7 * time.Millisecond) // offset the packet timing of the two calls
		listener := c.telephone("paris", "+33602")
		defer listener.close()
		speaker.press("42#")
		listener.press("42#")
		ann.Wait("both callers", func() bool { return len(ann.Participants()) == 2 })
		voice := ann.Participants()["sip_+33601"].Tracks[0].Sid
		speaker.tone.Store(tones[0])
		ann.WaitPackets(voice, 50)
		speaker.tone.Store(0)
		time.Sleep(8 * time.Second) // wait for the greeting prompt to finish
		until := func(done func() bool) (took time.Duration) {
			for ; !done() && took < time.Second; took += time.Millisecond {
				time.Sleep(time.Millisecond)
			}
			return took
		}
		sent, heard := speaker.timestamp.Load(), ann.Track(voice).Packets.Load()
		speaker.tone.Store(tones[0])
		until(func() bool { return speaker.timestamp.Load() != sent })
		in := until(func() bool { return ann.Track(voice).Packets.Load() > heard })
		out := until(listener.loud.Load)
		t.Logf("to the room %v, from the room %v", in, out)
		if in == 0 || out == 0 || max(in, out) > 100*time.Millisecond {
			t.Errorf("audio takes %v to the room, and %v from there", in, out)
		}
	})
}
