package phone

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"

	"maille/node/phone/prompts"
	"maille/node/sound"
	"maille/proto/livekit"
	"maille/relay"
)

// Why calls end.
var (
	errHungUp   = errors.New("the caller hung up")
	errNoACK    = errors.New("the other side does not acknowledge the call")
	errGone     = errors.New("the other side does not answer")
	errOver     = errors.New("the conversation is over")
	errShutdown = errors.New("the node is shutting down")
	errMoved    = errors.New("another node has the call")
	errFault    = errors.New("a fault of this node, see its log")
	errLongest  = errors.New("the trunk allows no longer calls")
)

// quiet is after how much time without a packet the other side is asked if it is there: phones may be silent.
const quiet = int64(30 * time.Second)

// talkWithin is how long a caller may take to get into a meeting, besides the time that meetings let them wait.
const talkWithin = 3 * time.Minute

// call is one phone call. It belongs to the goroutine of its INVITE, except what says otherwise.
type call struct {
	service *Service
	who     caller
	trunk   *trunk
	dialog  *dialog
	ua      *sipgo.DialogUA
	line    *line
	log     *slog.Logger
	began   time.Time

	life context.Context
	end  context.CancelCauseFunc // for any goroutine
	work sync.WaitGroup          // everything that the loop does not wait for
	acks chan *sip.Request

	menu   menu
	speech speech
	last   bool  // the call ends after the speech
	asked  int64 // when the other side was asked if it is there
	keys   sentKeys
	out    *outgoing   // nil unless this node called
	moved  chan int    // final SIP statuses of a transfer, of capacity 1
	muted  atomic.Bool // in whichever meeting the caller is or will be
	refers atomic.Bool // a transfer is under way, whose ringing the phone hears

	visit    *visit                                      // nil until the caller is in a meeting
	present  atomic.Pointer[visit]                       // the same, once the phone is answered; for any goroutine
	entering bool                                        // a visit is on its way
	entered  chan *visit                                 // of capacity 1; nil in it if that failed
	again    time.Time                                   // before that the caller does not try to enter
	place    atomic.Pointer[livekit.SIPDispatchRuleInfo] // leads to the meeting again; for any goroutine
}

func (s *Service) newCall(who caller, t *trunk, ua *sipgo.DialogUA, d *dialog, from netip.Addr) (*call, error) {
	first, last, err := s.cfg.SIP.MediaRange()
	if err != nil {
		return nil, err
	}
	conn, port, err := openLine(func(port int) (net.PacketConn, error) {
		return s.cfg.Net.ListenPacket("udp", net.JoinHostPort(s.cfg.Bind, strconv.Itoa(port)))
	}, first, last)
	if err != nil {
		return nil, err
	}
	c := &call{
		service: s, who: who, trunk: t, dialog: d, ua: ua, began: s.cfg.Now(), log: s.cfg.Log.With("call", who.id, "trunk", t.SipTrunkId),
		acks: make(chan *sip.Request, 4), entered: make(chan *visit, 1), moved: make(chan int, 1),
		line: &line{conn: conn, local: netip.AddrPortFrom(s.address(from), uint16(port)), signalling: from, keys: make(chan byte, maxKeysWaiting)},
	}
	c.speech.clips = s.clips
	c.life, c.end = context.WithCancelCause(s.life)
	c.menu = menu{
		wait:    time.Duration(s.cfg.SIP.WaitS) * time.Second,
		find:    func(code string) *livekit.SIPDispatchRuleInfo { return who.choose(*s.rules.Load(), code) },
		longest: func() int { return who.longest(*s.rules.Load()) },
		allowed: func(now time.Time) bool {
			ok := s.guesses.allowed(who, now)
			if !ok {
				s.counts.add(blockedCode)
				c.log.Warn("code not checked: too many unknown ones from this number or trunk")
			}
			return ok
		},
		wrong: func(now time.Time) {
			s.guesses.wrong(who, now)
			s.counts.add(unknownCode)
			c.log.Info("the code fits no meeting, or one that has not begun")
		},
	}
	return c, nil
}

// run answers the call and returns when it has ended.
func (c *call) run(tx sip.ServerTransaction) {
	c.start(c.line.read)
	defer c.close()
	if err := c.confirm(tx, c.dialog.invite); err != nil {
		c.service.counts.add(unacknowledged)
		c.log.Info("call not acknowledged", "err", err)
		if !errors.Is(err, errNoACK) && c.life.Err() == nil { // the ACK has no sound that this node can play
			c.hangUp()
		}
		return
	}
	c.log.Info("call answered", "called", c.who.called)
	if !c.redeem() {
		c.do(c.menu.begin(c.service.cfg.Now()))
	}
	c.talk()
	if c.visit == nil {
		c.service.counts.add(left)
	}
}

// close leaves the meeting, and returns when nothing of the call runs any more.
func (c *call) close() {
	c.end(errOver)
	_ = c.line.conn.Close()
	c.work.Wait()
	c.visit.close()
	select {
	case v := <-c.entered: // too late
		v.close()
	default:
	}
}

// talk carries the sound until the call ends.
func (c *call) talk() {
	c.converse()
	why := context.Cause(c.life)
	c.visit.status("hangup")
	if !errors.Is(why, errHungUp) {
		c.hangUp()
	}
	c.log.Info("call ended", "why", why, "lasted", c.service.cfg.Now().Sub(c.began).Round(time.Second))
}

// start runs a function beside the call. If it panics, the call ends.
func (c *call) start(do func()) {
	c.work.Go(func() {
		done := false
		defer func() {
			if !done {
				c.end(errFault)
			}
		}()
		defer c.service.recovered()
		do()
		done = true
	})
}

// converse sends and takes 20 ms of sound at a time until the call ends.
func (c *call) converse() {
	next := relay.Now()
	c.line.heard.Store(next)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for frames := 0; ; frames++ {
		select {
		case <-c.life.Done():
			return
		case <-timer.C:
		}
		c.frame(next, frames)
		// After a pause of the process, the sound of that time is not made up for.
		next = max(next+int64(sound.FrameTime), relay.Now()-int64(maxBehind))
		timer.Reset(time.Duration(next - relay.Now()))
	}
}

// thinkEvery is how often the call looks at what takes time, in frames: every half second.
const thinkEvery = 25

// maxBehind is how late a frame can be and still be sent.
const maxBehind = 5 * sound.FrameTime

// frame takes and sends the 20 ms that are due now.
func (c *call) frame(now int64, frames int) {
	var in, out sound.Frame
	heard := c.line.play(now, &in)
	if v := c.visit; v != nil {
		v.speak(&in, heard, c.service.cfg.Now(), now)
		v.mix.hear(now, &out)
	}
	c.speech.waits = c.visit == nil && !c.menu.early.IsZero()
	if c.speech.mix(&out) && c.last {
		c.end(errOver)
	}
	if c.refers.Load() {
		out = sound.Frame{}
		ringback(frames, &out)
	}
	if !c.line.dial(&c.keys, &out) {
		c.line.send(&out)
	}
	for {
		select {
		case k := <-c.line.keys:
			c.key(k)
			continue
		case v := <-c.entered:
			c.arrive(v)
			continue
		default:
		}
		break
	}
	if frames%thinkEvery == 0 {
		c.think(now)
	}
}

func (c *call) key(k byte) {
	switch {
	case c.last:
	case c.visit != nil:
		c.visit.key(k)
	default:
		c.do(c.menu.key(k, c.service.cfg.Now()))
	}
}

func (c *call) think(now int64) {
	wall := c.service.cfg.Now()
	if longest := c.trunk.MaxCallDuration.AsDuration(); longest > 0 && wall.Sub(c.began) > longest {
		c.end(errLongest)
	}
	if now-max(c.line.heard.Load(), c.asked) > quiet {
		c.asked = now
		c.start(c.ask)
	}
	switch {
	case c.last:
	case c.visit != nil:
		c.follow()
	case wall.Sub(c.began) > c.menu.wait+talkWithin:
		c.do(answer{say: prompts.Bye, end: true})
	case !c.redeem(): // the call can be here before the entry of its ticket
		c.do(c.menu.pass(wall))
	}
}

// do does what the menu decided.
func (c *call) do(a answer) {
	if a.say != "" {
		c.speech.say(a.say)
	}
	if c.last = c.last || a.end; a.rule != nil {
		c.enter(a.rule)
	}
}
