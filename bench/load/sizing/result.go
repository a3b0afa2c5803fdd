package sizing

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"maille/placement/policy"
)

// quotaUsers is the number of users at which the store's fullest table, that of meetings, approaches its quota.
const quotaUsers = 300_000

// Plan is the result, and the schema of the command's JSON. Bandwidths are those of the peak, and loads are the fraction
// of a node's scarcest resource that is in use.
type Plan struct {
	// Machine is that of the input, but one server has the cores that it needs.
	Machine     Machine     `json:"node"`
	Assumptions Assumptions `json:"assumptions"`

	Meetings      int `json:"meetings"`
	AcrossRegions int `json:"meetings_across_regions"`
	// Total sums the regions, but has the highest of their loads, memory and disk.
	Total   Region   `json:"total"`
	Regions []Region `json:"regions"`
	Links   []Link   `json:"links"` // busiest first
	Raft    Raft     `json:"raft"`
	// Warnings lists what the figures do not show.
	Warnings []string `json:"warnings"`
}

// Region is a plan for one region.
type Region struct {
	Name         string `json:"name,omitempty"`
	Users        int    `json:"users"`
	Participants int    `json:"participants"`
	Recordings   int    `json:"recordings"`
	Subtitled    int    `json:"subtitled_meetings"`
	Nodes        int    `json:"nodes"`
	// CoresInUse is the sum over its nodes.
	CoresInUse float64 `json:"cores_in_use"`
	// Load is that of its busiest node. LoadAfterFailure is the highest after the loss of any node of the cluster.
	Load             float64 `json:"load"`
	LoadAfterFailure float64 `json:"load_after_failure"`

	ToClientsMbit   float64 `json:"to_clients_mbit"`
	FromClientsMbit float64 `json:"from_clients_mbit"`
	ToRegionsMbit   float64 `json:"to_regions_mbit"`
	FromRegionsMbit float64 `json:"from_regions_mbit"`

	// MemoryGB and DiskGB are for each node. RecordingsGB is one copy of the region's recordings.
	MemoryGB     int `json:"memory_gb"`
	DiskGB       int `json:"disk_gb"`
	RecordingsGB int `json:"recordings_gb"`
	// IfLost is nil for the only region.
	IfLost *RegionLoss `json:"if_lost,omitempty"`
}

// Link is the traffic in one direction between two regions.
type Link struct {
	From string  `json:"from"`
	To   string  `json:"to"`
	Mbit float64 `json:"mbit"`
}

// plan reports the last simulation.
func (p *planner) plan() *Plan {
	c := p.cluster
	plan := &Plan{Machine: p.Machine, Assumptions: p.Assumptions, Meetings: len(p.meetings), Links: []Link{}, Raft: c.raft(p.Users)}
	for _, m := range p.meetings {
		if slices.Min(m.from) != slices.Max(m.from) {
			plan.AcrossRegions++
		}
	}
	between := c.between(p.meetings)
	for i := range p.regions {
		r := p.region(i)
		for j, other := range p.regions {
			r.ToRegionsMbit, r.FromRegionsMbit = round(r.ToRegionsMbit+between[i][j]/1e6), round(r.FromRegionsMbit+between[j][i]/1e6)
			if between[i][j] > 0 {
				plan.Links = append(plan.Links, Link{r.Name, other.name, round(between[i][j] / 1e6)})
			}
		}
		if len(p.regions) > 1 {
			r.IfLost = c.afterRegionLoss(p.meetings, i, plan.Raft.Voters)
		}
		plan.Regions = append(plan.Regions, r)
		plan.Total.add(r)
	}
	slices.SortStableFunc(plan.Links, func(a, b Link) int { return cmp.Compare(b.Mbit, a.Mbit) })
	plan.Warnings = p.warnings(plan)
	return plan
}

// region returns the figures of a region that do not involve the others.
func (p *planner) region(i int) Region {
	a, c, participants := &p.Assumptions, p.cluster, p.participants[i]
	var used usage
	load, users := 0.0, 0
	for node, n := range c.nodes {
		if n.region == i {
			used.add(n.usage, 1)
			load = max(load, c.utilisation(node))
		}
	}
	for _, u := range p.Users {
		users += u.Count
	}
	jobs, nodes := a.jobs(participants), p.regions[i].nodes
	recordingsPerNode := ceil(float64(jobs.recordings) / float64(max(nodes-p.spares(), 1)))
	return Region{
		Name: p.regions[i].name, Users: p.Users[i].Count, Participants: participants, Recordings: jobs.recordings, Subtitled: jobs.subtitled,
		Nodes: nodes, CoresInUse: round(c.cores(used)), Load: round(load), LoadAfterFailure: round(p.worst[i].utilisation),
		ToClientsMbit: round(used.toClients / 1e6), FromClientsMbit: round(used.fromClients / 1e6),
		MemoryGB: a.memory(users, p.worst[i].participants, recordingsPerNode),
		DiskGB:   a.disk(users, used.participants/nodes), RecordingsGB: a.recordingsDisk(participants),
	}
}

func (t *Region) add(r Region) {
	t.Users, t.Participants, t.Nodes = t.Users+r.Users, t.Participants+r.Participants, t.Nodes+r.Nodes
	t.Recordings, t.Subtitled, t.RecordingsGB = t.Recordings+r.Recordings, t.Subtitled+r.Subtitled, t.RecordingsGB+r.RecordingsGB
	t.CoresInUse = round(t.CoresInUse + r.CoresInUse)
	t.ToClientsMbit, t.FromClientsMbit = round(t.ToClientsMbit+r.ToClientsMbit), round(t.FromClientsMbit+r.FromClientsMbit)
	t.ToRegionsMbit, t.FromRegionsMbit = round(t.ToRegionsMbit+r.ToRegionsMbit), round(t.FromRegionsMbit+r.FromRegionsMbit)
	t.Load, t.LoadAfterFailure = max(t.Load, r.Load), max(t.LoadAfterFailure, r.LoadAfterFailure)
	t.MemoryGB, t.DiskGB = max(t.MemoryGB, r.MemoryGB), max(t.DiskGB, r.DiskGB)
}

func (p *planner) warnings(plan *Plan) []string {
	out := []string{}
	warn := func(applies bool, format string, args ...any) {
		if applies {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	a, elsewhere := &p.Assumptions, p.cluster.servedElsewhere(p.meetings)
	warn(plan.Total.Nodes == 1, "A single server has no failover: meetings stop while it is down.")
	warn(plan.Total.Nodes == 2, "Two nodes have a single voter, whose loss takes the quorum. Add a third.")
	warn(len(p.regions) == 2, "One of two regions has most of the voters. For a voter elsewhere, add a region with 0 users.")
	warn(p.Machine.Cores > usefulCores, "A node's media can use only about %d cores. Prefer more nodes to larger ones.", usefulCores)
	warn(p.OneServer && plan.Total.Load >= policy.FullUtilisation, "The server is full at the peak. Lower --load-percent.")
	warn(elsewhere > 0, "Placement sends %d participants to another region, whose nodes have far fewer.", elsewhere)
	warn(a.RecordedPercent > 0 && a.RecordingCores > p.Machine.Cores, "One recording needs more cores than a node has.")
	warn(a.SubtitlesPercent > 0 && a.SubtitleCores >= p.Machine.Cores, "One meeting's subtitles need all the cores of a node.")
	warn(plan.Total.Subtitled > plan.Total.Nodes, "A node's speech engine has only been measured with one meeting. Consider a speech server.")
	warn(plan.Total.Users > quotaUsers, "The meeting service needs a store_quota_scale of %d.", ceil(float64(plan.Total.Users)/quotaUsers))
	return out
}

// round keeps three decimals, which also removes the residue of adding and subtracting bitrates.
func round(x float64) float64 { return math.Abs(math.Round(x*1000) / 1000) }
