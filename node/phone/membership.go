package phone

import (
	"context"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/phone/prompts"
	"maille/node/room"
	"maille/node/room/sid"
	"maille/node/sound"
	"maille/proto/livekit"
)

const (
	// enterWithin is how long placement may take to find a node, and some more.
	enterWithin = 10 * time.Second
	// enterAgain is how often a caller tries to get into a meeting that is full or not reachable.
	enterAgain = 5 * time.Second
)

// visit is a caller's part in a meeting.
type visit struct {
	room       string
	rule       *livekit.SIPDispatchRuleInfo
	seat       *room.Call
	identity   string
	microphone *microphone
	mix        mix
	star       bool // the last key was one
	lost       bool // the caller is to join again
	// unique is true if the number alone is somebody else's identity.
	unique bool
	call   *call
	// attributes are those that the caller had in the last room; nil at first.
	attributes map[string]string
	why        livekit.DisconnectReason // the visit ends

	mu   sync.Mutex // guards news, which the room's loop writes
	news news
}

// news is what the room has said since the call looked last.
type news struct {
	muted *bool
	move  string
	ended *livekit.DisconnectReason
}

// enter lets the caller into the room of a rule, while the conversation goes on.
func (c *call) enter(rule *livekit.SIPDispatchRuleInfo) {
	c.enterRoom(&visit{rule: rule, room: c.who.room(rule, sid.New(""))})
}

// enterRoom begins a visit as one describes it that has not begun, or has ended.
func (c *call) enterRoom(v *visit) {
	if c.entering || c.service.cfg.Now().Before(c.again) {
		return
	}
	c.entering = true
	next := &visit{rule: v.rule, room: v.room, microphone: v.microphone, unique: v.unique, call: c}
	if c.visit != nil {
		next.attributes = c.visit.seat.Attributes()
	}
	c.start(func() {
		if err := next.begin(); err != nil {
			c.log.Warn("caller not let in", "room", next.room, "err", err)
			next = nil
		}
		c.entered <- next
	})
}

func (v *visit) begin() (err error) {
	c, rule := v.call, v.rule
	if v.microphone == nil {
		if v.microphone, err = newMicrophone(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(c.life, enterWithin)
	defer cancel()
	who := &room.Caller{
		Info: c.who.participant(rule), Voice: v.microphone.track, Hear: v.mix.follow,
		Muted: func(muted bool) { v.tell(func(n *news) { n.muted = &muted }) },
		Move:  func(to string) { v.tell(func(n *news) { n.move = to }) },
		Ended: func(why livekit.DisconnectReason) { v.tell(func(n *news) { n.ended = &why }) },
		Key:   c.keys.add,
	}
	if c.out != nil {
		c.out.describe(who.Info)
	}
	if v.attributes != nil {
		who.Info.Attributes = v.attributes
	}
	if v.unique {
		who.Info.Identity = c.who.unique(rule)
	}
	config := rule.RoomConfig
	if rule.RoomPreset != "" {
		config = &livekit.RoomConfiguration{Name: rule.RoomPreset}
	}
	v.seat, err = c.service.cfg.Enter(ctx, v.room, config, who)
	if status.Code(err) == codes.AlreadyExists && (c.out == nil || c.out.request.ParticipantIdentity == "") { // a colleague calls from the same number
		v.unique = true
		who.Info.Identity = c.who.unique(rule)
		v.seat, err = c.service.cfg.Enter(ctx, v.room, config, who)
	}
	if err != nil {
		v.mix.close()
	}
	v.identity = who.Info.Identity
	return err
}

func (v *visit) tell(change func(*news)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.news)
}

// arrive begins a visit, and ends the one before. nil means that the caller was not let in.
func (c *call) arrive(v *visit) {
	c.entering = false
	if v == nil {
		c.speech.say(prompts.Wait)
		c.again = c.service.cfg.Now().Add(enterAgain)
		return
	}
	if c.visit != nil {
		c.visit.leave()
	} else {
		c.service.counts.add(joined)
		c.speech.say(prompts.Joined)
	}
	if c.muted.Load() {
		v.seat.Mute(true)
	}
	c.visit = v
	c.present.Store(v)
	back := proto.CloneOf(v.rule)
	back.Rule = &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: v.room}}}
	c.place.Store(back)
	c.log.Info("caller joined", "room", v.room)
}

func (v *visit) leave() {
	if v != nil {
		v.seat.Leave(v.why)
		v.mix.close()
	}
}

// close leaves for good.
func (v *visit) close() {
	if v != nil {
		v.leave()
		v.microphone.track.Close()
	}
}

// follow does what the room has told since the last time: it muted the caller, moves them, or ended.
func (c *call) follow() {
	v := c.visit
	v.mu.Lock()
	n := v.news
	v.news = news{}
	v.mu.Unlock()
	if n.muted != nil && c.muted.Swap(*n.muted) != *n.muted {
		c.speech.say(muteSentence(*n.muted))
	}
	if n.move != "" {
		c.enterRoom(&visit{rule: v.rule, room: n.move, microphone: v.microphone})
	}
	if v.lost {
		c.enterRoom(v)
	}
	if n.ended == nil {
		return
	}
	switch *n.ended {
	case livekit.DisconnectReason_ROOM_DELETED, livekit.DisconnectReason_ROOM_CLOSED, livekit.DisconnectReason_PARTICIPANT_REMOVED:
		if c.out != nil { // whoever called hangs up
			c.end(errOver)
			return
		}
		c.speech.say(prompts.Ended)
		c.last = true
	default: // the room goes on elsewhere, or a colleague called another node from the same number at the same time
		v.lost, v.unique = true, *n.ended == livekit.DisconnectReason_DUPLICATE_IDENTITY
	}
}

// key takes a key in the meeting: star and six mute the caller, or end that.
func (v *visit) key(k byte) {
	if v.star && k == '6' {
		muted := !v.call.muted.Load()
		v.call.muted.Store(muted)
		v.seat.Mute(muted)
		v.call.speech.say(muteSentence(muted))
	}
	v.star = k == '*'
	v.seat.Press(uint32(strings.IndexByte(keys, k)), string(k))
}

// status tells the room how the call stands.
func (v *visit) status(is string) {
	if v != nil {
		v.seat.SetAttributes(map[string]string{"sip.callStatus": is})
	}
}

func muteSentence(muted bool) prompts.Name {
	if muted {
		return prompts.Muted
	}
	return prompts.Unmuted
}

func (v *visit) speak(f *sound.Frame, heard bool, wall time.Time, now int64) {
	if v.call.muted.Load() {
		*f, heard = sound.Frame{}, false
	}
	v.microphone.speak(f, heard, wall, now)
}
