package result

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// wording is how reports speak of a Kind.
type wording struct {
	title   string // of a column
	finding string // takes the amount
	symptom string
}

var wordings = map[Kind]wording{
	Participants: {"Listed", "Missing participants: %s arrived.", "Participants were missing from each other's lists"},
	Audio:        {"Audio", "Missing audio: %s arrived.", "Speech was not heard"},
	Video:        {"Video", "Missing video: %s arrived.", "Video was frozen or missing"},
	Resolution:   {"Resolution", "Missing resolution: %s arrived.", "Video was blurred"},
	Chat:         {"Chat", "Missing chat: %s arrived.", "Chat messages were lost"},
	FrameRate:    {"Frame rate", "Low frame rate: the frames covered %s.", "Video was jerky"},
	TimelyAudio:  {"Audio on time", "Late audio: %s arrived on time.", "Speech arrived too late for a conversation"},
	TimelyVideo:  {"Video on time", "Late video: %s arrived on time.", "Video arrived late"},
	LipSync:      {"Lip sync", "Bad lip sync: %s were in sync.", "Lips and voices did not match"},
	TimelyChat:   {"Chat on time", "Late chat: %s arrived on time.", "Chat messages arrived late"},
	OrderedChat: {
		"Chat in order", "Repeated or reordered chat: %s arrived once and in order.",
		"Chat messages arrived twice or out of order",
	},
	TurnStart: {"Turn start", "Clipped turns: %s of their starts arrived.", "The start of a turn was cut off"},
	FirstWord: {"First word", "Missing first words: %s were heard.", "First words were not heard"},
}

// Title returns the kind's name for readers.
func (k Kind) Title() string { return wordings[k].title }

// symptomOf returns what participants notice when a goal on another metric than a Kind is missed.
func symptomOf(metric string) string {
	switch metric {
	case "joined":
		return "Not everyone could join"
	case "join", "picture", "probe_picture":
		return "Joining took too long"
	case "dropped":
		return "Participants were disconnected"
	case "e2e", "added", "jitter", "audio_latency", "video_latency", "chat_latency", "sync_offset":
		return "The latency was above its goal"
	case "turn_latency":
		return "First words arrived late"
	case "frozen", "freezes", "picture_gap", "probe_frozen":
		return wordings[Video].symptom
	case "gap", "sound_gap", "probe_concealed":
		return "There were dropouts"
	case "recovery":
		return "Video took too long to recover"
	case "probes":
		return "A real browser could not follow the meeting"
	case "rooms_lost", "rooms_wrong", "rooms_refused":
		return "Rooms were lost or could not be opened"
	}
	return "Packets were lost or damaged"
}

// symptoms says what the missed goals mean for participants, once each, and for whom.
func (r *Result) symptoms(missed []Goal) (out []string) {
	var said []string
	for _, g := range slices.SortedStableFunc(slices.Values(missed), func(a, b Goal) int { return b.kind - a.kind }) {
		name, _, _ := strings.Cut(g.name, "@")
		k := r.Delivery.blame(Kind(name))
		text, where := cmp.Or(wordings[k].symptom, symptomOf(name)), ""
		switch m, _ := g.measure(r); {
		case m.samples == 0:
			text = "Some goals had nothing to measure"
		case g.line != "":
			where = " on the line " + g.line
		case g.kind == isDelivery:
			where = r.Delivery.extent(k, g.limit)
		}
		if !slices.Contains(said, text) {
			said, out = append(said, text), append(out, text+where+".")
		}
	}
	return out
}

// extent completes a symptom with the rooms, or else the participants, that stayed below a share.
func (d *Delivery) extent(k Kind, share float64) string {
	rooms := below(d.Rooms, k, share)
	subscribers, publishers := below(d.Subscribers, k, share), below(d.Publishers, k, share)
	switch {
	case len(rooms) > 0 && len(d.Rooms) > 1:
		return fmt.Sprintf(" in %d of %d rooms, worst in %s", len(rooms), len(d.Rooms), rooms[0].Identity)
	case len(subscribers) > 0:
		return fmt.Sprintf(" for %d of %d participants", len(subscribers), len(d.Subscribers))
	case len(publishers) > 0:
		return ", from " + publishers.String()
	}
	return ""
}

// blame returns TimelyAudio instead of Audio if most of the speech that missed its deadline has arrived after all.
func (d *Delivery) blame(k Kind) Kind {
	if d == nil || k != Audio {
		return k
	}
	total := d.Total()
	late := min(total.TimelyAudio.Expected-total.Audio.Received, total.TimelyAudio.Expected-total.TimelyAudio.Received)
	if 2*late > total.Audio.Expected-total.Audio.Received {
		return TimelyAudio
	}
	return Audio
}

// LossText formats the packet loss of Audio or Video. That only counts the holes in streams that arrive, so the
// shortfall replaces it if it is clearly larger.
func (r *Result) LossText(k Kind) string {
	const clearly = .01
	count := map[Kind]Count{Audio: r.Sound, Video: r.Video}[k]
	if r.Delivery != nil && r.Delivery.blame(k) == k {
		total := r.Delivery.Total()
		if a := total.Of(k); a.Expected > 0 && 1-a.Share() > count.Loss()+clearly {
			return fmt.Sprintf("%.2f%% missing", 100*(1-a.Share()))
		}
	}
	if count.Received == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f%%", 100*count.Loss())
}
