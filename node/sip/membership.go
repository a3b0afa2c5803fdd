package sip

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room"
	"maille/node/room/media"
	"maille/node/room/sid"
	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
	"maille/proto/livekit"
)

const (
	// joinTimeout is the time that placement may take to find a node, plus a margin.
	joinTimeout = 10 * time.Second
	// joinRetryInterval is the interval between attempts to join a meeting that is full or unreachable.
	joinRetryInterval = 5 * time.Second
)

// membership is a caller's participation in one room.
type membership struct {
	room        string
	rule        *livekit.SIPDispatchRuleInfo
	participant *room.Call
	identity    string
	microphone  *microphone
	mix         mix
	starUntil   time.Time // until when a digit completes the * before it
	lost        bool      // the caller must rejoin
	// unique is true if another participant already uses the identity derived from the number.
	unique bool
	call   *call
	// attributes holds the caller's attributes from the previous room. It is nil for the first room.
	attributes  map[string]string
	leaveReason livekit.DisconnectReason // reason reported when leaving

	recorded, transcribed privacyNotice
	// announceMuted is true until the caller has heard that the meeting has muted them.
	announceMuted bool

	mu      sync.Mutex // guards pending, which the room's event loop writes
	pending roomEvents
}

// privacyNotice is a state of the room that the caller must be told of.
type privacyNotice struct {
	on        atomic.Bool // set by the room
	announced bool
}

// announce plays a prompt once each time that the state starts, as soon as no other prompt is playing.
func (c *call) announce(n *privacyNotice, prompt prompts.Name) {
	if on := n.on.Load(); on != n.announced && c.prompter.idle() && !c.hangUpAfterPrompt {
		if n.announced = on; on {
			c.prompter.say(prompt)
		}
	}
}

// roomEvents holds the notifications from the room that the call has not processed yet.
type roomEvents struct {
	muted *bool
	move  string
	ended *livekit.DisconnectReason
}

// enter joins the caller to the room of a rule in the background, while the media loop continues.
func (c *call) enter(rule *livekit.SIPDispatchRuleInfo) {
	if needsSRTP(rule) && !c.media.requireSRTP() { // a PIN selects the rule only after the call has been answered
		c.log.Warn("caller refused: the dispatch rule requires SRTP, but the call is unencrypted", "rule", rule.SipDispatchRuleId)
		c.perform(action{say: prompts.Bye, end: true})
		return
	}
	if isUpstreamRule(rule) {
		c.forward(rule)
		return
	}
	c.enterRoom(&membership{rule: rule, room: c.caller.room(rule, sid.New(""))})
}

// enterRoom starts a new membership in the background, using v as a template. v has either not started or already
// ended.
func (c *call) enterRoom(v *membership) {
	if c.joining || time.Now().Before(c.retryJoinAt) {
		return
	}
	if !c.service.mayServe(v.room, v.rule) {
		if c.membership == nil || c.membership.lost {
			c.leaveRegion(v.room, v.rule)
		} else {
			c.log.Warn("caller not moved: this node is outside the room's regions", "room", v.room)
		}
		return
	}
	c.joining = true
	next := &membership{rule: v.rule, room: v.room, microphone: v.microphone, unique: v.unique, call: c}
	if c.membership != nil {
		next.attributes = c.membership.participant.Attributes()
	}
	c.start(func() {
		c.joinErr = next.join()
		c.countJoinError(c.joinErr)
		if c.joinErr != nil && c.joinErr != errOnHold {
			c.log.Warn("caller failed to join the room", "room", next.room, "err", c.joinErr)
		}
		if c.joinErr != nil {
			next = nil
		}
		c.joinResult <- next
	})
}

func (v *membership) join() (err error) {
	c, rule := v.call, v.rule
	if v.microphone == nil {
		if v.microphone, err = newMicrophone(); err != nil {
			return err
		}
		v.microphone.track.SetMonitor(c.service.deps.Faults)
	}
	ctx, cancel := context.WithTimeout(c.ctx, joinTimeout)
	defer cancel()
	v.mix.fail = c.cancel
	// The callbacks run on the room's event loop, which a panic of this call must not reach.
	who := &room.Caller{
		Info: c.caller.participant(rule), Tracks: []media.Forwardable{media.Microphone(v.microphone.track)},
		Hear:  func(tracks []media.Recordable) { _ = c.unit.Do(func() { v.mix.setTracks(tracks) }) },
		Muted: v.setMuted,
		Move:  func(to string) { v.notify(func(n *roomEvents) { n.move = to }) },
		Ended: func(why livekit.DisconnectReason) {
			_ = c.unit.Do(v.mix.close) // or the caller would hear the meeting during a prompt, or on hold
			v.notify(func(n *roomEvents) { n.ended = &why })
		},
		Key: func(digits string) { _ = c.unit.Do(func() { c.dtmf.add(digits) }) },
	}
	who.Captured = func(recorded, transcribed bool) {
		v.recorded.on.Store(recorded)
		v.transcribed.on.Store(transcribed)
	}
	who.Returning = v.attributes != nil || c.redeemed.Load()
	if c.out != nil {
		c.out.describe(who.Info)
	}
	if v.attributes != nil {
		who.Info.Attributes = v.attributes
	}
	if v.unique {
		who.Info.Identity = c.caller.uniqueIdentity(rule)
	}
	if err := v.applyMeeting(ctx, who); err != nil {
		v.mix.close()
		return err
	}
	config := c.service.registry.NewRoomConfig(rule, rand.Float64())
	v.participant, err = c.service.deps.Rooms.AddCaller(ctx, v.room, config, who)
	if status.Code(err) == codes.AlreadyExists && (c.out == nil || c.out.request.ParticipantIdentity == "") { // another caller uses the same number
		v.unique = true
		who.Info.Identity = c.caller.uniqueIdentity(rule)
		v.participant, err = c.service.deps.Rooms.AddCaller(ctx, v.room, config, who)
	}
	if err != nil {
		v.mix.close()
	}
	v.identity = who.Info.Identity
	return err
}

// setMuted takes effect immediately. The prompt follows with the next room events.
func (v *membership) setMuted(muted bool) {
	if was := v.call.muted.Swap(muted); was != muted {
		v.notify(func(n *roomEvents) { n.muted = &muted })
	}
}

func (v *membership) notify(change func(*roomEvents)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.pending)
}

// finishJoin switches to a new membership and ends the previous one. v is nil if the join failed.
func (c *call) finishJoin(v *membership) {
	c.joining = false
	switch {
	case c.joinErr == errRefused:
		c.perform(action{say: prompts.Bye, end: true})
		return
	case c.joinErr == errOnHold && c.held.Load(): // the next tick asks again
		return
	case v == nil:
		c.prompter.say(prompts.Wait)
		c.retryJoinAt = time.Now().Add(joinRetryInterval)
		return
	}
	previous := c.membership
	c.membership = v // from here on, close leaves the room
	c.waiting.Store(false)
	if previous != nil {
		previous.leave()
	} else {
		c.service.counts.add(joined)
	}
	wasHeld := c.held.Swap(false)
	moved := previous != nil && previous.room != v.room
	switch {
	case moved && c.service.isGroup(v.room):
		c.prompter.say(prompts.Group)
	case previous == nil, wasHeld, moved && c.service.isGroup(previous.room):
		c.prompter.say(prompts.Joined)
	}
	if c.muted.Load() {
		v.participant.Mute(true)
	}
	c.active.Store(v)
	c.rejoinRule.Store(rejoinRule(v.rule, v.room))
	c.log.Info("caller joined", "room", v.room)
}

// rejoinRule returns a copy of rule that leads to the given room.
func rejoinRule(rule *livekit.SIPDispatchRuleInfo, room string) *livekit.SIPDispatchRuleInfo {
	back := proto.CloneOf(rule)
	back.Rule = &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: room}}}
	return back
}

func (v *membership) leave() {
	if v != nil {
		v.participant.Leave(v.leaveReason)
		v.mix.close()
	}
}

// close leaves the room and closes the caller's track.
func (v *membership) close() {
	if v != nil {
		v.leave()
		v.microphone.track.Close()
	}
}

// handleRoomEvents processes pending notifications from the room: the caller was muted, moved or disconnected.
func (c *call) handleRoomEvents() {
	v := c.membership
	v.mu.Lock()
	n := v.pending
	v.pending = roomEvents{}
	v.mu.Unlock()
	if n.muted != nil {
		c.prompter.say(mutePrompt(*n.muted))
	}
	if v.announceMuted && c.prompter.idle() && !c.hangUpAfterPrompt {
		v.announceMuted = false
		c.prompter.say(mutePrompt(c.muted.Load()))
	}
	c.announce(&v.recorded, prompts.Recorded)
	c.announce(&v.transcribed, prompts.Transcribed)
	c.inviteToVote(time.Now())
	if n.move != "" {
		c.enterRoom(&membership{rule: v.rule, room: n.move, microphone: v.microphone})
	}
	if v.lost {
		c.enterRoom(v)
	}
	if n.ended == nil {
		return
	}
	switch *n.ended {
	case livekit.DisconnectReason_ROOM_DELETED, livekit.DisconnectReason_ROOM_CLOSED, livekit.DisconnectReason_PARTICIPANT_REMOVED:
		if *n.ended == livekit.DisconnectReason_PARTICIPANT_REMOVED && v.sentToWaitingRoom() {
			v.lost = true
			c.held.Store(true)
			c.muted.Store(true)
			c.prompter.say(prompts.Wait)
			return
		}
		if c.out != nil { // on an outbound call, hang up without a prompt
			c.cancel(errOver)
			return
		}
		c.prompter.say(prompts.Ended)
		c.hangUpAfterPrompt = true
	default: // the room continues on another node, or another caller with the same number joined through another node at the same time
		v.lost, v.unique = true, *n.ended == livekit.DisconnectReason_DUPLICATE_IDENTITY
	}
}

// commandTimeout is how long a * waits for its digit, which is twice the usual timeout between two digits. After that,
// 6 and 9 answer a poll again.
const commandTimeout = 10 * time.Second

// handleDigit handles a DTMF digit during the meeting. The sequence *6 toggles mute, *9 raises or lowers a hand, and *0
// calls a host to a group. During a poll, any other digit is a vote, and none reaches the room.
func (v *membership) handleDigit(k byte) {
	now := time.Now()
	afterStar := now.Before(v.starUntil)
	isCommand := k == '*' || afterStar && v.runCommand(k)
	v.starUntil = time.Time{}
	if k == '*' {
		v.starUntil = now.Add(commandTimeout)
	}
	v.call.followPoll(now)
	switch {
	case !now.Before(v.call.voting.secretUntil):
		v.participant.Press(uint32(strings.IndexByte(dtmfDigits, k)), string(k))
	case !isCommand:
		v.call.vote(k)
	}
}

// runCommand carries out the digit that follows a *, and reports whether the two are a command.
func (v *membership) runCommand(k byte) bool {
	switch {
	case k == '6':
		muted := !v.call.muted.Load()
		v.call.muted.Store(muted)
		v.participant.Mute(muted)
		v.call.prompter.say(mutePrompt(muted))
	case k == '9':
		since := ""
		if v.participant.Attributes()[livekit.HandAttribute] == "" {
			since = time.Now().UTC().Format(livekit.HandFormat)
		}
		v.participant.SetAttributes(map[string]string{livekit.HandAttribute: since})
	case k == '0' && v.call.service.isGroup(v.room):
		v.call.callHost()
	default:
		return false
	}
	return true
}

// setStatus updates the participant's sip.callStatus attribute.
func (v *membership) setStatus(value string) {
	if v != nil {
		v.participant.SetAttributes(map[string]string{"sip.callStatus": value})
	}
}

func mutePrompt(muted bool) prompts.Name {
	if muted {
		return prompts.Muted
	}
	return prompts.Unmuted
}

func (v *membership) speak(f *dsp.Frame, heard bool, wall time.Time, now int64) {
	if v.call.muted.Load() {
		*f, heard = dsp.Frame{}, false
	}
	v.microphone.speak(f, heard, wall, now)
}
