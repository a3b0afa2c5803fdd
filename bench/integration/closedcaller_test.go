package integration

import (
	"fmt"
	"strings"
	"time"

	"maille/proto/livekit"
)

// This file has the phone caller of TestClosedMeeting.

func (j *jury) hangUp() {
	if j.phone != nil {
		j.phone.close()
	}
	j.phone, j.caller = nil, juror{}
}

func (j *jury) actOnPhone() string {
	c, spoke := &j.caller, j.maySpeak(&j.caller)
	defer func() { c.muted = c.muted || !spoke && j.maySpeak(c) }()
	switch n := j.random.IntN(8); {
	case n < 2:
		return j.toggleWebinar()
	case j.phone == nil:
		spoke = true
		return j.dial()
	case c.out != "":
		j.chair.act("admit", object{"ids": []string{j.callerSeat}})
		c.out, c.inside = "", new(credential)
		return "the caller is brought back"
	case n == 2:
		j.phone.press("*9")
		return "the caller presses *9"
	case n < 4:
		j.phone.press("*6")
		c.muted = !c.muted
		return "the caller presses *6"
	case n < 6 && j.webinar:
		c.floor = !c.floor
		j.chair.act("floor", object{"identity": j.callerID, "on": c.floor})
		return fmt.Sprint("the caller has the floor: ", c.floor)
	case n == 6:
		j.chair.act("hold", object{"identity": j.callerID})
		c.out, c.inside, c.muted = "held", nil, true
		return "the caller is held"
	case n == 7:
		j.chair.act("remove", object{"identity": j.callerID})
		j.waitFor(10*time.Second, "the call to end", j.phone.ended.Load)
		j.hangUp()
		return "the caller is removed"
	}
	return ""
}

func (j *jury) dial() string {
	if j.locked {
		return ""
	}
	j.phone = j.telephone("paris", "+33601")
	j.phone.tone.Store(tones[0])
	time.Sleep(110 * time.Millisecond) // until the mock's RTP clock runs, two equal digits would look like one
	j.phone.press(j.pin)
	j.chair.answer("admit", callerName)
	j.chair.Wait("the caller", func() bool { return j.callerInfo() != nil })
	j.callerID, j.callerSeat = j.callerInfo().Identity, strings.Fields(j.callerInfo().Attributes["maille.seat"])[0]
	j.caller.inside, j.caller.muted = new(credential), j.webinar
	return "a caller enters"
}

func (j *jury) callerInfo() *livekit.ParticipantInfo {
	for _, p := range j.chair.Participants() {
		if p.Kind == livekit.ParticipantInfo_SIP {
			return p
		}
	}
	return nil
}
