package sip

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/fault"
)

// Reasons why a call ends.
var (
	errHungUp      = errors.New("the caller hung up")
	errNoACK       = errors.New("the remote party did not acknowledge the call")
	errOver        = errors.New("the conversation is over")
	errShutdown    = errors.New("the node is shutting down")
	errTransferred = errors.New("the call was transferred")
	errRegion      = errors.New("this node is outside the room's regions")
	errMaxDuration = errors.New("the maximum call duration was reached")
)

// menuTimeout is how long a caller has to get into a meeting, in addition to the time allowed for waiting until the
// meeting starts.
const menuTimeout = 3 * time.Minute

// call is a single phone call. Unless noted otherwise, its fields are owned by the goroutine that handles its INVITE.
type call struct {
	service   *Service
	caller    caller
	trunk     *trunk
	dialog    *dialog
	ua        *endpoint
	media     *rtpSession
	log       *slog.Logger
	startedAt time.Time

	ctx    context.Context
	cancel context.CancelCauseFunc // safe to call from any goroutine
	unit   *fault.Unit             // runs all code of the call; a panic cancels ctx
	work   sync.WaitGroup          // background goroutines of the call

	peersMu sync.Mutex   // guards peers
	peers   []netip.Addr // the addresses from which the dialog accepts requests

	// These fields are safe for any goroutine.
	waiting     atomic.Bool // the caller needs a PIN and has not joined a meeting yet
	redeemed    atomic.Bool // another node transferred the caller to this one
	joinCounted atomic.Bool // a failed join has been counted
	needsBYE    atomic.Bool // the call was answered, and neither side has sent BYE

	menu              menu
	prompter          prompter
	hangUpAfterPrompt bool // hang up once the current prompt has finished
	liveness          liveness
	voting            voting
	asking            bool              // askMeeting is waiting for the meeting service
	answers           chan prompts.Name // of askMeeting; capacity 1
	dtmf              dtmfSender
	out               *outgoing // nil for inbound calls
	bridge            *bridge   // nil unless the call is forwarded
	transfers         transfers
	muted             atomic.Bool // persists when the caller changes rooms
	held              atomic.Bool // a host has sent the caller to the waiting room

	membership  *membership                                 // nil until the caller has joined a room
	active      atomic.Pointer[membership]                  // same as membership once the call is answered; safe for any goroutine
	joinErr     error                                       // why the join has failed; written before joinResult
	joining     bool                                        // a join is in progress
	joinResult  chan *membership                            // result of the join, nil on failure; capacity 1
	retryJoinAt time.Time                                   // earliest time for the next join attempt
	rejoinRule  atomic.Pointer[livekit.SIPDispatchRuleInfo] // dispatch rule for rejoining the current room; safe for any goroutine
}

func (s *Service) newCall(who caller, t *trunk, ua *endpoint, d *dialog) (*call, error) {
	first, last, err := s.cfg.MediaRange()
	if err != nil {
		return nil, err
	}
	conn, port, err := listenRTP(func(port int) (net.PacketConn, error) {
		return s.deps.Net.ListenPacket("udp", net.JoinHostPort(s.deps.Config.Bind, strconv.Itoa(port)))
	}, first, last)
	if err != nil {
		return nil, err
	}
	c := &call{
		service: s, caller: who, trunk: t, dialog: d, ua: ua, startedAt: time.Now(), log: s.deps.Log.With("call", who.id, "trunk", t.SipTrunkId),
		joinResult: make(chan *membership, 1), answers: make(chan prompts.Name, 1),
		media: &rtpSession{conn: conn, local: netip.AddrPortFrom(s.address(who.address), uint16(port)), signalling: who.address, digits: make(chan byte, maxPendingDigits)},
	}
	c.prompter.clips = s.clips
	c.ctx, c.cancel = context.WithCancelCause(s.ctx)
	c.unit = s.deps.Faults.Unit(fault.Call, c.cancel, "call", who.id, "trunk", t.SipTrunkId)
	c.menu = s.newMenu(who, t, c.log)
	c.menu.inquire = c.inquire
	return c, nil
}

// newMenu returns the PIN prompt for a caller.
func (s *Service) newMenu(who caller, t *trunk, log *slog.Logger) menu {
	forbidden := func(r *livekit.SIPDispatchRuleInfo) bool { return !s.registry.Permits(r, t.SipTrunkId, t.Name) }
	return s.withUpstream(who, t, s.withMeetings(who, menu{
		wait: time.Duration(s.cfg.WaitS) * time.Second,
		find: func(pin string) *livekit.SIPDispatchRuleInfo {
			return who.choose(slices.DeleteFunc(s.registry.RulesWithPIN(pin), forbidden))
		},
		longest: func() int {
			applies := func(r *livekit.SIPDispatchRuleInfo) bool { return who.matches(r) && !forbidden(r) }
			return max(s.registry.LongestPIN(applies), s.longestHookPIN(t))
		},
		allowed: func(now time.Time) bool {
			ok := s.pinLimiter.allowed(who, now)
			if !ok {
				s.counts.add(blockedPIN)
				s.auditRefusal(who, "", refusedGuessing)
				log.Warn("PIN not checked: too many unknown PINs from this number or trunk")
			}
			return ok
		},
		wrong: func(now time.Time) {
			s.pinLimiter.recordFailure(who, now)
			s.counts.add(unknownPIN)
			s.auditRefusal(who, "", refusedPIN)
			log.Info("unknown PIN: the meeting does not exist or has not started")
		},
		forgive: func(now time.Time) { s.pinLimiter.forgive(who, now) },
	}))
}

// run answers the call and returns when it has ended.
func (c *call) run(tx sip.ServerTransaction) {
	defer c.close()
	c.start(c.media.read)
	c.start(func() { c.admitPeers(c.dialog) })
	_ = c.unit.Do(func() { c.answer(tx) })
	if c.unit.Failed() && !c.needsBYE.Load() {
		respondPanicked(c.dialog.invite, tx)
	}
}

func (c *call) answer(tx sip.ServerTransaction) {
	if err := c.confirm(tx, c.dialog.invite); err != nil {
		c.service.counts.add(unacknowledged)
		c.log.Info("call not acknowledged", "err", err)
		if !errors.Is(err, errNoACK) && c.ctx.Err() == nil { // the SDP in the ACK has no usable audio
			c.hangUp()
		}
		return
	}
	c.log.Info("call answered", "called", c.caller.called)
	if !c.redeem() {
		c.perform(c.menu.start(time.Now()))
	}
	c.serve()
	if c.membership == nil && (c.bridge == nil || c.bridge.other(c) == nil) {
		c.service.counts.add(left)
	}
}

// discard cancels the call and frees its port and its peers. That is all the cleanup that a call needs if it never started.
func (c *call) discard() {
	c.cancel(errOver)
	c.releasePeers()
	_ = c.media.conn.Close()
}

// close leaves the room and waits for all of the call's goroutines to exit. After a panic, it also hangs up. Each step
// recovers separately, because the state that caused a panic can cause another.
func (c *call) close() {
	c.discard()
	c.work.Wait()
	_ = c.unit.Do(c.membership.close)
	select {
	case v := <-c.joinResult: // a join completed after the call ended
		_ = c.unit.Do(v.close)
	default:
	}
	if c.unit.Failed() {
		_ = c.unit.Do(c.hangUp)
	}
}

// serve runs the media loop until the call ends, and then hangs up.
func (c *call) serve() {
	c.mediaLoop()
	why := context.Cause(c.ctx)
	c.membership.setStatus("hangup")
	c.hangUp()
	c.log.Info("call ended", "why", why, "lasted", time.Since(c.startedAt).Round(time.Second))
	c.awaitTransfer()
}

// start runs do in a background goroutine. If do panics, the call ends.
func (c *call) start(do func()) { c.unit.Go(&c.work, do) }

// mediaLoop sends and receives audio in 20 ms frames until the call ends.
func (c *call) mediaLoop() {
	next := relay.Now()
	c.media.lastPacketAt.Store(next)
	c.liveness = liveness{startedAt: next, pingedAt: next}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for frames := 0; ; frames++ {
		select {
		case <-c.ctx.Done():
			return
		case <-timer.C:
		}
		c.processFrame(next, frames)
		// If the process was paused, skip the missed frames instead of catching up.
		next = max(next+int64(dsp.FrameTime), relay.Now()-int64(maxBehind))
		timer.Reset(time.Duration(next - relay.Now()))
	}
}

// housekeepingFrames is the interval between housekeeping runs, in frames (500 ms).
const housekeepingFrames = 25

// maxBehind is how late a frame may be and still be sent.
const maxBehind = 5 * dsp.FrameTime

// processFrame receives and sends the 20 ms of audio that are now due.
func (c *call) processFrame(now int64, frames int) {
	var in, out dsp.Frame
	if c.bridge != nil {
		c.renderBridged(now, &out)
	} else if heard, v := c.media.play(now, &in), c.membership; v != nil {
		heard = c.voting.delay(&in, heard, c.media.pressed.Swap(false), time.Now())
		v.speak(&in, heard, time.Now(), now)
		v.mix.render(now, &out)
	}
	c.prompter.onHold = c.onHold() && !c.hangUpAfterPrompt
	if c.prompter.mix(&out) && c.hangUpAfterPrompt {
		c.cancel(errOver)
	}
	if c.transfers.ringback.Load() {
		out = dsp.Frame{}
		ringback(frames, &out)
	}
	if !c.media.sendDTMF(&c.dtmf, &out) {
		c.media.send(&out)
	}
	for {
		select {
		case k := <-c.media.digits:
			c.handleDigit(k)
			continue
		case v := <-c.joinResult:
			c.finishJoin(v)
			continue
		case prompt := <-c.answers:
			c.asking = false
			c.prompter.say(prompt)
			continue
		default:
		}
		break
	}
	if frames%housekeepingFrames == 0 {
		c.housekeep(now)
	}
}

// onHold reports whether the phone hears music between the prompts.
func (c *call) onHold() bool {
	if b := c.bridge; b != nil {
		return c == b.caller && b.other(c) == nil
	}
	return c.membership == nil && !c.menu.waitingSince.IsZero() || c.held.Load()
}

func (c *call) handleDigit(k byte) {
	switch {
	case c.hangUpAfterPrompt, c.held.Load():
	case c.bridge != nil:
		if other := c.bridge.other(c); other != nil {
			other.dtmf.add(string(k))
		}
	case c.membership != nil:
		c.membership.handleDigit(k)
	default:
		c.perform(c.menu.digit(k, time.Now()))
	}
}

func (c *call) housekeep(now int64) {
	wall := time.Now()
	if longest := c.trunk.MaxCallDuration.AsDuration(); longest > 0 && wall.Sub(c.startedAt) > longest {
		c.cancel(errMaxDuration)
	}
	c.checkLiveness(now)
	switch {
	case c.hangUpAfterPrompt:
	case c.bridge != nil:
		c.tendBridge()
	case c.membership != nil:
		c.handleRoomEvents()
	case wall.Sub(c.startedAt) > c.menu.wait+menuTimeout:
		c.perform(action{say: prompts.Bye, end: true})
	case !c.redeem(): // the call can arrive before its transfer ticket has replicated
		c.perform(c.menu.tick(wall))
	}
}

// perform carries out the action that the menu chose.
func (c *call) perform(a action) {
	if a.say != "" {
		c.prompter.say(a.say)
	}
	if c.hangUpAfterPrompt = c.hangUpAfterPrompt || a.end; a.rule != nil {
		c.enter(a.rule)
	}
}
