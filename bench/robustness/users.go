package robustness

import (
	"context"
	"fmt"
	"net"
	"slices"
	"syscall"
	"time"

	"maille/bench/robustness/browser"
	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/bench/sim"
	"maille/node/auth"
)

const (
	// Users join mainRoom, and schedule.Move takes them to sideRoom.
	mainRoom = "main"
	sideRoom = "side"
	// chatInterval puts several messages into each phase of a failover.
	chatInterval = 300 * time.Millisecond
)

// user is an identity and its computer. Signalling and media use separate hosts, so that they can fail separately.
type user struct {
	identity          string // in the room; the meeting service does not use the name
	signalling, media *sim.Host
	page              *browser.Page // the newest
	pages             int
	refusedUntil      time.Time
}

// act performs a user's action or starts a fault of their network. It returns false if the step is neither.
func (r *run) act(s schedule.Step) bool {
	onPage := func(do func(*browser.Page)) {
		if p := r.page(s.Target); p != nil {
			do(p)
		}
	}
	switch s.Op {
	case schedule.Join:
		r.join(s.Target, s.Arg)
	case schedule.Reload:
		onPage((*browser.Page).Leave)
		r.join(s.Target, s.Arg)
	case schedule.Leave:
		onPage((*browser.Page).Leave)
	case schedule.Vanish:
		onPage((*browser.Page).Vanish)
	case schedule.Publish:
		onPage((*browser.Page).Publish)
	case schedule.Unpublish:
		onPage((*browser.Page).Unpublish)
	case schedule.Camera:
		onPage((*browser.Page).ToggleCamera)
	case schedule.Mute, schedule.Unmute:
		onPage(func(p *browser.Page) { p.SetMuted(s.Op == schedule.Mute) })
	case schedule.Chat:
		r.steps.Go(func() {
			for range s.For / chatInterval {
				onPage((*browser.Page).Chat)
				time.Sleep(chatInterval)
			}
		})
	case schedule.CutSocket, schedule.StallSocket, schedule.Offline:
		onPage(func(p *browser.Page) { r.disconnect(s, p) })
	default:
		return false
	}
	return true
}

func (r *run) disconnect(s schedule.Step, p *browser.Page) {
	var u *user
	r.locked(func() { u = r.users[s.Target] })
	effect, hosts := history.Harmless, []*sim.Host{u.signalling}
	switch s.Op {
	case schedule.CutSocket:
		hosts = nil
		r.locked(func() { u.refusedUntil = time.Now().Add(s.For) })
		p.CutSocket()
	case schedule.Offline:
		effect, hosts = history.Offline, append(hosts, u.media)
	}
	r.recordFault(s, history.Event{Name: effect, Identity: u.identity})
	for _, h := range hosts {
		for _, region := range schedule.Regions {
			r.cut(h.Name(), region, s.For)
			r.cut(region, h.Name(), s.For)
		}
	}
}

func (r *run) page(identity string) *browser.Page {
	r.mu.Lock()
	defer r.mu.Unlock()
	if u := r.users[identity]; u != nil {
		return u.page
	}
	return nil
}

// view returns what a user's newest page shows, or false if it is closed.
func (r *run) view(identity string) (history.Event, bool) {
	if p := r.page(identity); p != nil {
		return p.View()
	}
	return history.Event{}, false
}

func token(c *auth.Claims) string { return must(auth.Mint(apiKey, apiSecret, c, time.Hour)) }

func (r *run) join(who, region string) {
	if !r.UsesService() {
		r.open(who, region, who, token(&auth.Claims{
			Identity: who, Attributes: map[string]string{"role": "admin"},
			Video: &auth.Grants{RoomJoin: true, Room: mainRoom, CanUpdateOwnMetadata: new(true)},
		}))
		return
	}
	r.steps.Go(func() {
		if identity, token := r.enter(who, region); token != "" {
			r.open(who, region, identity, token)
		}
	})
}

func (r *run) open(who, region, identity, token string) {
	r.openIn(r.room, who, region, identity, token)
}

func (r *run) openIn(room, who, region, identity, token string) {
	r.mu.Lock()
	u := r.users[who]
	if u == nil {
		network, host := len(r.users), 1
		if r.Learns() {
			network, host = slices.Index(schedule.Regions, region), 2*len(r.users)+1
		}
		u = &user{
			identity:   identity,
			signalling: r.net.Host(who, region, fmt.Sprintf("10.1.%d.%d", network, host)),
			media:      r.net.Host(who+"-media", region, fmt.Sprintf("10.1.%d.%d", network, host+1)),
		}
		r.users[who] = u
	}
	u.pages++
	name := fmt.Sprint(who, u.pages)
	r.mu.Unlock()

	entries := r.random(name, "entries")
	hint := region
	if r.Learns() {
		hint = ""
	}
	cfg := browser.Config{
		Name: name, Identity: identity, Room: room, Region: hint, Token: token, BuiltInPage: isTypist(who),
		ListenPacket: u.media.ListenPacket, Rand: r.random(name), Now: r.now, Record: r.record,
		ResendsEarly: r.ResendsEarly(),
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			refused := false
			if r.locked(func() { refused = time.Now().Before(u.refusedUntil) }); refused {
				return nil, syscall.ECONNREFUSED
			}
			entry := r.balance(entries, region).Name()
			r.logf("%s dials %s", name, entry)
			return u.signalling.DialContext(ctx, network, entry+":7880")
		},
	}
	if r.log != nil {
		cfg.Trace = func(direction string, m any) { r.logf("%s %s %v", name, direction, m) }
	}
	if r.OpensFiles() {
		r.files.configurePage(&cfg)
	}
	p := browser.Open(cfg)
	r.locked(func() { u.page, r.pages = p, append(r.pages, p) })
}
