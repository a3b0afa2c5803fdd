package report

import "maille/bench/load/result"

// worstLimit is the number of participants that a summary lists for each kind and role. result.json has them all.
const worstLimit = 10

// Delivery summarises what arrived against what the scenario says should have.
type Delivery struct {
	Total  result.Tally   `json:"total"`
	Routes []result.Route `json:"routes"`
	// The participants that missed the most, and those of whom the others missed the most, worst first.
	WorstSubscribers map[result.Kind]result.Shortfalls `json:"worst_subscribers"`
	WorstPublishers  map[result.Kind]result.Shortfalls `json:"worst_publishers"`
	WorstRooms       map[result.Kind]result.Shortfalls `json:"worst_rooms"`
	// Speakers is the number of Microphones that had a speaking turn.
	Microphones int `json:"microphones"`
	Speakers    int `json:"speakers"`
}

func summarizeDelivery(d *result.Delivery) *Delivery {
	if d == nil {
		return nil
	}
	return &Delivery{
		Total: d.Total(), Routes: append([]result.Route{}, d.Routes...),
		Microphones: d.Microphones, Speakers: d.Speakers(),
		WorstSubscribers: worstOf(d.Subscribers), WorstPublishers: worstOf(d.Publishers), WorstRooms: worstOf(d.Rooms),
	}
}

func worstOf(accounts []result.Account) map[result.Kind]result.Shortfalls {
	out := make(map[result.Kind]result.Shortfalls)
	for _, k := range result.Kinds {
		if all := result.Worst(accounts, k); len(all) > 0 {
			out[k] = all[:min(len(all), worstLimit)]
		}
	}
	return out
}
