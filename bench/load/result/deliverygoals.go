package result

import (
	"cmp"
	"fmt"
	"slices"
)

// The statistics that select the worst participant in a goal, as in audio.subscriber>=95%.
const (
	worstSubscriber = "subscriber"
	worstPublisher  = "publisher"
)

// The default goals judge the worst participant, because one silent speaker or deaf subscriber in a large meeting
// hardly changes the total. 95% allows for one second in a run of 20. A fault that the scenario injects interrupts
// media by design, and can cover a publisher's only turn, so such a run is held only to recovering.
var (
	defaultGoals = mustParse("participants>=100%, audio.subscriber>=95%, audio.publisher>=95%, video.subscriber>=95%," +
		"video.publisher>=95%, resolution.subscriber>=95%, resolution.publisher>=95%, chat>=100%," +
		"frame_rate.subscriber>=80%, frame_rate.publisher>=80%, timely_audio.subscriber>=95%," +
		"timely_audio.publisher>=95%, timely_video.subscriber>=95%, timely_video.publisher>=95%," +
		"lip_sync.subscriber>=90%, lip_sync.publisher>=90%, timely_chat.subscriber>=90%, ordered_chat>=100%")
	defaultFaultGoals = mustParse("participants>=100%, audio.subscriber>=70%, video.subscriber>=70%, resolution>=70%," +
		"chat>=70%, frame_rate>=70%, timely_audio>=70%, timely_video>=70%, lip_sync>=70%, ordered_chat>=100%")
	probesGoal = mustParse("probes>=100%")[0]
)

func mustParse(text string) []Goal {
	goals, err := ParseSLO(text)
	if err != nil {
		panic(err)
	}
	return goals
}

// withDefaults adds the default goals for each kind that the scenario sends, unless goals has its own for that kind.
func (r *Result) withDefaults(goals []Goal) []Goal {
	if r.Delivery == nil {
		return goals
	}
	defaults, total, all := defaultGoals, r.Delivery.Total(), slices.Clone(goals)
	if r.Faults > 0 {
		defaults = defaultFaultGoals
	}
	replaced := func(g Goal) bool {
		return slices.ContainsFunc(goals, func(own Goal) bool { return own.name == g.name && own.line == "" })
	}
	for _, g := range defaults {
		if !replaced(g) && total.Of(Kind(g.name)).Expected > 0 {
			all = append(all, g)
		}
	}
	if len(r.Probes) > 0 && !replaced(probesGoal) {
		all = append(all, probesGoal)
	}
	return all
}

// amount returns what a delivery goal judges. The total stands in if no single participant is worse.
func (g *Goal) amount(r *Result) Amount {
	if g.line != "" {
		return *cmp.Or(r.Lines[g.line], new(Line)).Of(Kind(g.name))
	}
	d := r.Delivery
	if d == nil {
		return Amount{}
	}
	total := d.Total()
	amount := *total.Of(Kind(g.name))
	accounts := map[string][]Account{worstSubscriber: d.Subscribers, worstPublisher: d.Publishers}[g.role]
	if worst := Worst(accounts, Kind(g.name)); len(worst) > 0 && worst[0].Share() < amount.Share() {
		return worst[0].Amount
	}
	return amount
}

// deliveryFindings names the rooms, the regions and the participants behind each missed delivery goal.
func (r *Result) deliveryFindings(missed []Goal) (out []string) {
	d := r.Delivery
	if d == nil {
		return nil
	}
	total := d.Total()
	for _, k := range Kinds {
		i := slices.IndexFunc(missed, func(g Goal) bool { return d.blame(Kind(g.name)) == k && g.line == "" })
		if i < 0 || total.Of(k).Received == total.Of(k).Expected {
			continue
		}
		text := fmt.Sprintf(wordings[k].finding, k.Describe(*total.Of(k)))
		if rooms := below(d.Rooms, k, missed[i].limit); len(rooms) > 0 && len(d.Rooms) > 1 {
			text += fmt.Sprintf(" Worst rooms: %s.", rooms)
		}
		if routes := d.routesBelow(k, missed[i].limit); len(routes) > 0 {
			text += fmt.Sprintf(" Worst routes: %s.", routes)
		}
		if worst := Worst(d.Subscribers, k); len(worst) > 0 {
			text += fmt.Sprintf(" Worst subscribers: %s.", worst)
		}
		if worst := Worst(d.Publishers, k); len(worst) > 0 {
			text += fmt.Sprintf(" Worst publishers: %s.", worst)
		}
		out = append(out, text)
	}
	if total.Audio.Expected+total.Video.Expected == 0 {
		out = append(out, "No participant was due to receive audio or video, so this run does not test media.")
	} else if speakers := d.Speakers(); speakers < d.Microphones {
		out = append(out, fmt.Sprintf("%d of %d microphones had a speaking turn. A longer run tests more of them.",
			speakers, d.Microphones))
	}
	return out
}

func (d *Delivery) routesBelow(k Kind, share float64) Shortfalls {
	routes := make([]Account, len(d.Routes))
	for i, r := range d.Routes {
		routes[i] = Account{r.From + " to " + r.To, r.Tally}
	}
	return below(routes, k, share)
}

func below(accounts []Account, k Kind, share float64) Shortfalls {
	return slices.DeleteFunc(Worst(accounts, k), func(s Shortfall) bool { return s.Share() >= share })
}
