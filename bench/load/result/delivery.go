package result

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Kind is something that participants should receive. It is also the name of a goal's metric.
type Kind string

// The kinds. Tally describes them.
const (
	Participants Kind = "participants"
	Audio        Kind = "audio"
	Video        Kind = "video"
	Resolution   Kind = "resolution"
	Chat         Kind = "chat"
	FrameRate    Kind = "frame_rate"
	TimelyAudio  Kind = "timely_audio"
	TimelyVideo  Kind = "timely_video"
	LipSync      Kind = "lip_sync"
	TimelyChat   Kind = "timely_chat"
	OrderedChat  Kind = "ordered_chat"
	TurnStart    Kind = "turn_start"
	FirstWord    Kind = "first_word"
)

// Kinds lists all kinds in the order of reports.
var Kinds = []Kind{
	Participants, Audio, Video, Resolution, Chat, FrameRate, TimelyAudio, TimelyVideo, LipSync, TimelyChat, OrderedChat,
	TurnStart, FirstWord,
}

// timed reports whether amounts of this kind are milliseconds rather than counts.
func (k Kind) timed() bool {
	return k != Participants && k != Chat && k != TimelyChat && k != OrderedChat && k != FirstWord
}

// Amount compares what arrived with what the scenario says should have.
type Amount struct {
	Expected int64 `json:"expected"`
	Received int64 `json:"received"`
}

// Share returns the fraction that arrived, or 0 if nothing was expected.
func (a Amount) Share() float64 { return float64(a.Received) / float64(max(a.Expected, 1)) }

// Percent formats Share. It rounds down, so that 100% means that nothing is missing.
func (a Amount) Percent() string {
	if a.Expected == 0 {
		return "-"
	}
	if a.Received == a.Expected {
		return "100%"
	}
	return fmt.Sprintf("%.2f%%", float64(a.Received*10_000/a.Expected)/100)
}

// Describe formats an amount of this kind with its unit.
func (k Kind) Describe(a Amount) string {
	if k.timed() {
		return fmt.Sprintf("%.1f of %.1f s", float64(a.Received)/1000, float64(a.Expected)/1000)
	}
	return fmt.Sprintf("%d of %d", a.Received, a.Expected)
}

// Tally holds an amount of each kind, summed over pairs of a publisher and a subscriber.
type Tally struct {
	// Participants counts the others in a participant's roster at the end of the run.
	Participants Amount `json:"participants"`
	Audio        Amount `json:"audio_ms"` // speech that arrived in time
	Video        Amount `json:"video_ms"` // displayed video that was not stalled
	// Resolution is the part of the received video that had at least the resolution of its tile.
	Resolution Amount `json:"resolution_ms"`
	Chat       Amount `json:"chat"` // messages
	// TurnStart is the first 400 ms of speech in each turn, even if it arrived late. FirstWord counts the turns in
	// which 80% of that arrived.
	TurnStart Amount `json:"turn_start_ms"`
	FirstWord Amount `json:"first_word"`

	// The rest judges only what has arrived.
	FrameRate   Amount `json:"frame_rate_ms"` // the time that the frames covered, at the rate that was asked for
	TimelyAudio Amount `json:"timely_audio_ms"`
	TimelyVideo Amount `json:"timely_video_ms"`
	LipSync     Amount `json:"lip_sync_ms"` // of the time in which a displayed participant spoke
	TimelyChat  Amount `json:"timely_chat"`
	OrderedChat Amount `json:"ordered_chat"` // arrivals that were neither repeated nor overtaken
}

// Of returns the amount of one kind.
func (t *Tally) Of(k Kind) *Amount {
	switch k {
	case Participants:
		return &t.Participants
	case Audio:
		return &t.Audio
	case Video:
		return &t.Video
	case Resolution:
		return &t.Resolution
	case FrameRate:
		return &t.FrameRate
	case TimelyAudio:
		return &t.TimelyAudio
	case TimelyVideo:
		return &t.TimelyVideo
	case LipSync:
		return &t.LipSync
	case TimelyChat:
		return &t.TimelyChat
	case OrderedChat:
		return &t.OrderedChat
	case TurnStart:
		return &t.TurnStart
	case FirstWord:
		return &t.FirstWord
	}
	return &t.Chat
}

// Add adds to the amount of one kind.
func (t *Tally) Add(k Kind, a Amount) {
	sum := t.Of(k)
	sum.Expected, sum.Received = sum.Expected+a.Expected, sum.Received+a.Received
}

func (t *Tally) merge(o *Tally) {
	for _, k := range Kinds {
		t.Add(k, *o.Of(k))
	}
}

// Measured lists the kinds of which anything was expected.
func (t *Tally) Measured() []Kind {
	return slices.DeleteFunc(slices.Clone(Kinds), func(k Kind) bool { return t.Of(k).Expected == 0 })
}

// Lowest returns the lowest share of any kind.
func (t *Tally) Lowest() float64 {
	lowest := 1.0
	for _, k := range Kinds {
		if a := t.Of(k); a.Expected > 0 {
			lowest = min(lowest, a.Share())
		}
	}
	return lowest
}

// WorstFirst returns a sorted copy.
func WorstFirst(accounts []Account) []Account {
	return slices.SortedFunc(slices.Values(accounts), func(a, b Account) int {
		return cmp.Or(cmp.Compare(a.Lowest(), b.Lowest()), cmp.Compare(a.Identity, b.Identity))
	})
}

// Account is the tally of one participant or room.
type Account struct {
	Identity string `json:"identity"`
	Tally
}

// Route is the tally of the subscribers in one region for the publishers in another, or in the same one.
type Route struct {
	From string `json:"from"`
	To   string `json:"to"`
	Tally
}

// Delivery compares what the participants received after the ramp with what they should have. Routes, Rooms,
// Subscribers and Publishers break down the same total.
type Delivery struct {
	Routes      []Route   `json:"routes"`
	Rooms       []Account `json:"rooms"`
	Subscribers []Account `json:"subscribers"`
	// Publishers holds what the others received from each participant.
	Publishers []Account `json:"publishers"`
	// Microphones is the number of microphones, including those that had no speaking turn.
	Microphones int `json:"microphones"`
}

// Merge adds the tallies of other subscribers.
func (d *Delivery) Merge(others ...*Delivery) {
	for _, o := range others {
		d.Subscribers, d.Microphones = append(d.Subscribers, o.Subscribers...), d.Microphones+o.Microphones
		d.Publishers, d.Rooms = append(d.Publishers, o.Publishers...), append(d.Rooms, o.Rooms...)
		for i := range o.Routes {
			d.addRoute(&o.Routes[i])
		}
	}
	d.Publishers, d.Rooms = combine(d.Publishers), combine(d.Rooms)
}

// combine sums the accounts that have the same identity.
func combine(accounts []Account) (out []Account) {
	index := make(map[string]int)
	for _, a := range accounts {
		if i, known := index[a.Identity]; known {
			out[i].merge(&a.Tally)
		} else {
			index[a.Identity], out = len(out), append(out, a)
		}
	}
	return out
}

// addRoute keeps the routes sorted by name.
func (d *Delivery) addRoute(route *Route) {
	i, found := slices.BinarySearchFunc(d.Routes, route, func(a Route, b *Route) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	if !found {
		d.Routes = slices.Insert(d.Routes, i, Route{From: route.From, To: route.To})
	}
	d.Routes[i].merge(&route.Tally)
}

// Total returns the sum over all subscribers.
func (d *Delivery) Total() (sum Tally) {
	for i := range d.Routes {
		sum.merge(&d.Routes[i].Tally)
	}
	return sum
}

// Speakers returns the number of microphones that the run tested.
func (d *Delivery) Speakers() (n int) {
	for i := range d.Publishers {
		if d.Publishers[i].Audio.Expected > 0 {
			n++
		}
	}
	return n
}

// Shortfall is what one participant received, or what the others received from it.
type Shortfall struct {
	Identity string `json:"identity"`
	Amount
}

// Shortfalls is a list of participants, worst first.
type Shortfalls []Shortfall

// namedLimit is the number of participants that a report names for each kind and role.
const namedLimit = 3

// Named lists the worst few with their shares.
func (s Shortfalls) Named() string {
	var names []string
	for _, one := range s[:min(len(s), namedLimit)] {
		names = append(names, fmt.Sprintf("%s (%s)", one.Identity, one.Percent()))
	}
	return strings.Join(names, ", ")
}

// String adds the number of the others to Named.
func (s Shortfalls) String() string {
	if len(s) > namedLimit {
		return fmt.Sprintf("%s and %d more", s.Named(), len(s)-namedLimit)
	}
	return s.Named()
}

// minJudged is the least audio or video, in ms, by which a single participant is judged. The start or the end of the
// measurement can cut a speaking turn to a few packets.
const minJudged = 1000

// Worst returns the participants that miss anything of one kind, worst first.
func Worst(accounts []Account, k Kind) (out Shortfalls) {
	for i := range accounts {
		a := *accounts[i].Of(k)
		if a.Received < a.Expected && (!k.timed() || a.Expected >= minJudged) {
			out = append(out, Shortfall{accounts[i].Identity, a})
		}
	}
	slices.SortFunc(out, func(a, b Shortfall) int {
		return cmp.Or(cmp.Compare(a.Share(), b.Share()), cmp.Compare(a.Identity, b.Identity))
	})
	return out
}
