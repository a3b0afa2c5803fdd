package sip

import (
	"context"
	"crypto/rand"
	"time"

	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
)

const (
	// lateKeyPeriod is how long after a poll a digit may still be meant as a vote.
	lateKeyPeriod = 10 * time.Second
	// toneDelayFrames (100 ms) exceeds the start of a tone that passes before it is recognised as a digit.
	toneDelayFrames = 5
	// keypadTimeout covers a Raft election.
	keypadTimeout = 10 * time.Second
)

// voting is a caller's part in their meeting's polls. Only the media loop uses it.
type voting struct {
	// poll is the one that was open last, and choices is 0 unless the caller could still vote in it.
	poll    string
	choices int
	formal  bool
	// nonce is the same for all attempts in one poll, which makes a retry harmless.
	nonce string
	// invited is true once the caller has heard the poll's prompt.
	invited bool
	// secretUntil is the time until which no digit and no tone may reach the room.
	secretUntil time.Time

	delayed [toneDelayFrames]delayedFrame
	next    int // in delayed
}

type delayedFrame struct {
	dsp.Frame
	heard bool
}

// delay exchanges a frame for an earlier one while a poll is open. pressed erases the frames in between, which hold the
// start of the key's tone.
func (v *voting) delay(f *dsp.Frame, heard, pressed bool, now time.Time) bool {
	if !now.Before(v.secretUntil) {
		return heard
	}
	if pressed {
		clear(v.delayed[:])
		*f, heard = dsp.Frame{}, false
	}
	earlier := v.delayed[v.next]
	v.delayed[v.next], v.next = delayedFrame{*f, heard}, (v.next+1)%toneDelayFrames
	*f = earlier.Frame
	return earlier.heard
}

// followPoll notes and reports whether a poll is open.
func (c *call) followPoll(now time.Time) bool {
	meetings, v := c.service.meetings.Load(), &c.voting
	if meetings == nil {
		return false
	}
	poll, choices, formal := (*meetings).OpenPoll(c.membership.room, c.membership.participant.Attributes())
	if poll == "" {
		return false
	}
	if poll != v.poll {
		v.poll, v.nonce, v.invited = poll, rand.Text(), false
	}
	if !now.Before(v.secretUntil) {
		clear(v.delayed[:]) // they are from the previous poll
	}
	v.choices, v.formal, v.secretUntil = choices, formal, now.Add(lateKeyPeriod)
	return true
}

// inviteToVote plays the prompt of a new poll, as soon as no other one is playing.
func (c *call) inviteToVote(now time.Time) {
	isOpen, v := c.followPoll(now), &c.voting
	if v.invited || !isOpen || v.choices == 0 || !c.prompter.idle() {
		return
	}
	v.invited = true
	if v.formal {
		c.prompter.say(prompts.Vote)
	} else {
		c.prompter.say(prompts.Poll)
	}
}

// vote casts the ballot for a digit, or repeats the instructions.
func (c *call) vote(digit byte) {
	v, choice := &c.voting, int(digit)-'1'
	switch {
	case v.choices == 0:
		c.prompter.say(prompts.NoBallot)
		return
	case choice < 0 || choice >= v.choices:
		v.invited = false
		return
	}
	v.invited = true
	poll, nonce, attributes := v.poll, v.nonce, c.membership.participant.Attributes()
	c.askMeeting(func(ctx context.Context, meetings Meetings) prompts.Name {
		switch counted, err := meetings.Vote(ctx, poll, attributes, choice, nonce); {
		case err != nil:
			return prompts.Unconfirmed
		case !counted:
			return prompts.NoBallot
		}
		return prompts.Voted
	})
}

// callHost asks the hosts to visit the caller's group.
func (c *call) callHost() {
	room := c.membership.room
	c.askMeeting(func(ctx context.Context, meetings Meetings) prompts.Name {
		if meetings.CallHost(ctx, room) != nil {
			return prompts.Unconfirmed
		}
		return prompts.HostCalled
	})
}

// askMeeting runs one request at a time in the background. The media loop then plays the prompt that it returns.
func (c *call) askMeeting(ask func(context.Context, Meetings) prompts.Name) {
	if c.asking {
		return
	}
	c.asking = true
	c.start(func() {
		ctx, cancel := context.WithTimeout(c.ctx, keypadTimeout)
		defer cancel()
		c.answers <- ask(ctx, *c.service.meetings.Load())
	})
}
