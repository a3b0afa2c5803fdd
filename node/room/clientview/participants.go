package clientview

import (
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/roster"
	"maille/proto/livekit"
)

const (
	// QuietInterval is the batching interval for joins and leaves of participants without tracks. The first such change
	// is sent immediately. Without batching, every listener in a room that is filling up would get one message per new
	// participant.
	QuietInterval = time.Second
	// crowdSize is the number of participants from which all changes of those who send no media are batched. An arrival
	// is about five changes, and each would be one socket write per client.
	crowdSize = 200
	// crowdInterval replaces QuietInterval in a crowd, where a batch is a socket write to each of hundreds of clients.
	crowdInterval = 3 * time.Second
	// leftRetention is how long departed participants are remembered for resuming clients, which return within a
	// minute.
	leftRetention = 2 * time.Minute
	// MaxUpdateBytes is the size at which participant updates are split, as in LiveKit, so that slow clients are not
	// blocked.
	MaxUpdateBytes = 128 << 10
)

// Update is a change to one participant that is to be sent to clients.
type Update struct {
	info       *livekit.ParticipantInfo
	hidden     bool
	before     *livekit.ParticipantInfo // final state of the session that info replaces; nil if none
	vanished   *livekit.ParticipantInfo // sent to the others when a participant becomes hidden
	selfKnows  bool                     // already sent to the participant itself
	background bool                     // omitted from short rosters
	offstage   bool                     // omitted for the audience
	leftStage  *livekit.ParticipantInfo // sent to the audience instead, if it lists the participant
	// AddedTracks has the sids of the tracks that this node's previous update about the identity lacked. A client that had
	// one of them has dropped it.
	AddedTracks []string
}

func (u Update) Identity() string { return u.info.Identity }

type Participants struct {
	roster        *roster.Roster
	waiting       map[string]Update        // updates for the next batch, by identity
	sending       map[string]Update        // the last batch of a crowd, while some clients may still be waiting for it
	lastBatchAt   time.Time                // when the last batch was sent
	left          map[string]left          // by identity
	versions      map[string]sentVersion   // by participant sid
	newest        map[string]newestSession // by identity
	unlistedSince map[string]time.Time     // by sid; see Missed
	absent        map[string]absentee      // by identity
	foreground    map[string]bool          // by identity
	stage, wrote  map[string]bool          // by identity; see onStage
}

type left struct {
	last    *livekit.ParticipantInfo // final state of the session that left this node's roster, or nil
	visible *livekit.ParticipantInfo // the departure that other participants may see, or nil
	at      time.Time
}

// sentVersion is the highest version of a session that has been sent to clients.
type sentVersion struct {
	version uint32
	at      time.Time
}

func NewParticipants(r *roster.Roster) *Participants {
	return &Participants{
		roster: r, waiting: make(map[string]Update), left: make(map[string]left), versions: make(map[string]sentVersion),
		newest: make(map[string]newestSession), unlistedSince: make(map[string]time.Time), absent: make(map[string]absentee),
		foreground: make(map[string]bool), stage: make(map[string]bool), wrote: make(map[string]bool),
	}
}

// Change converts roster changes to updates. The updates in all must be sent to every client. The updates in own must
// be sent to the affected participant now, and reach the other clients in a later batch.
func (p *Participants) Change(changes []roster.Change, now time.Time) (all, own []Update) {
	early := len(p.waiting) == 0 && now.Sub(p.lastBatchAt) >= p.batchInterval()
	for _, c := range p.withholdDepartures(changes, now) {
		p.forgetStage(c)
		u := p.update(c, now)
		p.placeOnStage(c, &u)
		identity := u.info.Identity
		if w, waits := p.waiting[identity]; waits && u.hidden && (!w.hidden || w.vanished != nil) {
			u.vanished = p.left[identity].visible // u replaces an update that the others have not received
		}
		switch {
		case !p.quiet(c):
			delete(p.waiting, identity)
			all = append(all, u)
		case early:
			p.lastBatchAt = now
			all = append(all, u)
		default:
			own = append(own, u)
			u.selfKnows = true
			p.waiting[identity] = u
		}
	}
	return all, own
}

// quiet reports whether a change can be batched: a participant without tracks joined, became active or left, or
// a muted one changed in a crowd.
func (p *Participants) quiet(c roster.Change) bool {
	if c.Old != nil && c.New == nil && livekit.Encrypts(c.Old.Info) { // the others must change their key
		return false
	}
	if p.Crowded() && muted(c.Old) && muted(c.New) &&
		(c.Old == nil || c.New == nil || c.Old.Info.Sid == c.New.Info.Sid && c.Old.Hidden == c.New.Hidden) {
		return true
	}
	if c.Old != nil && publishes(c.Old.Info) || c.New != nil && publishes(c.New.Info) {
		return false
	}
	if c.Old == nil || c.New == nil {
		return true
	}
	_, waits := p.waiting[c.New.Info.Identity]
	return waits || c.Old.Info.Sid == c.New.Info.Sid && c.Old.Hidden == c.New.Hidden && c.Old.Info.State != c.New.Info.State
}

// Crowded reports whether the room is large enough for a batch to be written gradually, within QuietInterval.
func (p *Participants) Crowded() bool { return p.roster.Len() >= crowdSize }

func (p *Participants) batchInterval() time.Duration {
	if p.Crowded() {
		return crowdInterval
	}
	return QuietInterval
}

func publishes(info *livekit.ParticipantInfo) bool { return len(info.Tracks)+len(info.DataTracks) > 0 }

func muted(m *roster.Member) bool {
	return m == nil || len(m.Info.DataTracks) == 0 && !slices.ContainsFunc(m.Info.Tracks, func(t *livekit.TrackInfo) bool { return !t.Muted })
}

func (p *Participants) update(c roster.Change, now time.Time) Update {
	identity := c.Identity()
	delete(p.sending, identity)
	if c.New == nil {
		u := Update{info: ended(c.Old, c.Reason), hidden: !visible(c.Old), background: p.inBackground(c)}
		departure := p.left[identity].visible
		if !u.hidden {
			u.info = p.asNewest(u.info, now)
			departure = u.info
		}
		p.left[identity] = left{u.info, departure, now}
		return u
	}
	u := Update{
		info: p.withValidVersion(c.New.Info), hidden: !visible(c.New), background: p.inBackground(c),
		AddedTracks: p.addedTracks(c),
	}
	p.versions[u.info.Sid] = sentVersion{u.info.Version, now}
	if c.Old != nil && c.Old.Info.Sid != c.New.Info.Sid {
		u.before = ended(c.Old, livekit.DisconnectReason_DUPLICATE_IDENTITY)
	}
	switch {
	case !u.hidden:
		u.info = p.asNewest(u.info, now)
		delete(p.left, identity)
	case c.Old != nil && visible(c.Old):
		u.vanished = p.asNewest(ended(c.Old, livekit.DisconnectReason_UNKNOWN_REASON), now)
		p.left[identity] = left{u.vanished, u.vanished, now}
	}
	return u
}

// withValidVersion raises the version, if necessary, to one that clients will accept. They may have seen a higher
// version from another node that also took over the session.
func (p *Participants) withValidVersion(info *livekit.ParticipantInfo) *livekit.ParticipantInfo {
	if v := p.versions[info.Sid].version; info.Version < v {
		info = proto.Clone(info).(*livekit.ParticipantInfo)
		info.Version = v
	}
	return info
}

func ended(m *roster.Member, why livekit.DisconnectReason) *livekit.ParticipantInfo {
	info := proto.Clone(m.Info).(*livekit.ParticipantInfo)
	info.State, info.DisconnectReason, info.Tracks, info.DataTracks = livekit.ParticipantInfo_DISCONNECTED, why, nil, nil
	info.Version++
	return info
}

func (p *Participants) Expire(now time.Time) {
	maps.DeleteFunc(p.left, func(_ string, l left) bool { return now.Sub(l.at) > leftRetention })
	maps.DeleteFunc(p.versions, func(sid string, v sentVersion) bool {
		return now.Sub(v.at) > leftRetention && p.roster.BySid(sid) == nil && p.roster.Tombstone(sid) == nil
	})
	maps.DeleteFunc(p.newest, func(identity string, n newestSession) bool {
		return now.Sub(n.at) > leftRetention && p.roster.Get(identity) == nil && p.absent[identity].member == nil
	})
	for _, listed := range []map[string]bool{p.foreground, p.stage, p.wrote} {
		maps.DeleteFunc(listed, func(identity string, _ bool) bool {
			return p.roster.Get(identity) == nil && p.absent[identity].member == nil && p.left[identity].at.IsZero()
		})
	}
}

func (p *Participants) Due(now time.Time) []Update {
	if now.Sub(p.lastBatchAt) < p.batchInterval() {
		return nil
	}
	if p.sending = nil; len(p.waiting) == 0 {
		return nil
	}
	if p.Crowded() {
		p.sending = maps.Clone(p.waiting)
	}
	p.lastBatchAt = now
	all := slices.Collect(maps.Values(p.waiting))
	clear(p.waiting)
	return all
}

// Introduce removes a participant's update from the batch and returns it, if there is one. It is called when the
// participant sends data.
func (p *Participants) Introduce(identity string) []Update {
	if u, ok := p.sending[identity]; ok {
		delete(p.sending, identity)
		return []Update{u}
	}
	defer delete(p.waiting, identity)
	return p.Batched(identity)
}

// Batched returns a participant's update in the next batch, if there is one.
func (p *Participants) Batched(identity string) []Update {
	if u, waits := p.waiting[identity]; waits {
		return []Update{u}
	}
	return nil
}

// Left returns the final info of a participant that left recently, or nil.
func (p *Participants) Left(identity string) *livekit.ParticipantInfo { return p.left[identity].last }

// Everything returns the updates for a resuming client: the recently departed participants and the current ones,
// including those that may still resume.
func (p *Participants) Everything(self *livekit.ParticipantInfo, to Viewer) (gone, here []Update) {
	for identity, l := range p.left {
		// A participant that became hidden must not see itself leave.
		if l.visible != nil && identity != self.Identity && p.Lists(to, identity) {
			gone = append(gone, Update{info: l.departureFor(self)})
		}
	}
	for identity, a := range p.absent {
		if identity != self.Identity && p.Lists(to, identity) {
			here = append(here, Update{info: p.listed(a.member)})
		}
	}
	for _, info := range append(p.List(to), p.withValidVersion(self)) {
		here = append(here, Update{info: info})
	}
	return gone, here
}

func (p *Participants) Others(identity string) (out []*livekit.ParticipantInfo) {
	for _, m := range p.roster.Members() {
		if m.Info.Identity != identity && visible(m) {
			out = append(out, p.listed(m))
		}
	}
	return out
}

func (p *Participants) listed(m *roster.Member) *livekit.ParticipantInfo {
	return p.withValidJoinTime(p.withValidVersion(m.Info))
}

type Viewer struct {
	Identity  string
	KnowsSids bool // see quirks.KnowsSids
	Short     bool // lists only the foreground
	Audience  bool // lists only the stage
}

// omits reports whether a viewer does not list the participant of an update, unless it is their own.
func (v Viewer) omits(u Update) bool { return v.Short && u.background || v.Audience && u.offstage }

// Shared reports whether a client can be sent the same messages as the other clients for these updates, or needs
// messages built specifically for it.
func Shared(list []Update, to Viewer) bool {
	for _, u := range list {
		if (u.hidden || u.selfKnows || to.omits(u)) && u.info.Identity == to.Identity ||
			u.before != nil && to.KnowsSids {
			return false
		}
	}
	return true
}

// Messages returns the messages for a client, containing the updates that it is allowed to see.
func Messages(list []Update, to Viewer) (out []*livekit.SignalResponse) {
	var batch []*livekit.ParticipantInfo
	size := 0
	flush := func() {
		if len(batch) > 0 {
			out = append(out, livekit.Respond(&livekit.ParticipantUpdate{Participants: batch}))
			batch, size = nil, 0
		}
	}
	put := func(info *livekit.ParticipantInfo) {
		n := proto.Size(info)
		if size+n > MaxUpdateBytes {
			flush()
		}
		batch, size = append(batch, info), size+n
	}
	for _, u := range list {
		self := u.info.Identity == to.Identity
		if !self && to.Audience && u.leftStage != nil {
			put(u.leftStage)
		}
		if self && u.selfKnows || !self && to.omits(u) {
			continue
		}
		if u.hidden && !self {
			if u.vanished != nil {
				put(u.vanished)
			}
			continue
		}
		if u.before != nil && to.KnowsSids {
			put(u.before)
		}
		put(u.info)
	}
	flush()
	return out
}
