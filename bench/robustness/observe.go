package robustness

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"maille/bench/robustness/browser"
	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/node/admin"
	"maille/node/auth"
	"maille/placement/consensus"
	"maille/placement/state"
	"maille/proto/livekit"
	sessionspb "maille/proto/sessions"
)

const (
	// settleTimeout is how long the cluster may take to converge after the last fault. The slowest case is a client that
	// vanishes before its media connects, which takes a minute to time out.
	settleTimeout = 90 * time.Second
	// playbackTimeout is how long a track may be missing when everything else has converged: a negotiation and a keyframe.
	playbackTimeout = 6 * time.Second
	// observeInterval is the time between attempts to find the cluster converged.
	observeInterval = 3 * time.Second
	// sessionLimit is more than the sessions and refused joins of any run.
	sessionLimit = 500
	// newcomer is the user who joins after the last fault.
	newcomer = "zoe"
)

// settle observes the cluster until the history satisfies every invariant, or until settleTimeout. A newcomer joins and
// everyone sends a message first, to show that the meeting still works.
func (r *run) settle() history.Report {
	deadline := time.Now().Add(settleTimeout)
	r.finishVote()
	r.join(newcomer, schedule.Regions[r.Seed%uint64(len(schedule.Regions))])
	r.steps.Wait()
	time.Sleep(time.Second)
	r.act(schedule.Step{Op: schedule.Publish, Target: newcomer})
	time.Sleep(r.Quiet - time.Second)
	for _, p := range r.pages {
		p.Chat()
	}
	time.Sleep(time.Second / 2)
	for unsettledAt := time.Now(); ; time.Sleep(observeInterval) {
		observations := r.observe()
		var events []history.Event
		r.locked(func() { events = slices.Concat(r.events, observations) })
		report := history.Check(events)
		if slices.ContainsFunc(report.Violations, func(v history.Violation) bool { return v.Invariant != history.Playback }) {
			unsettledAt = time.Now()
		}
		if len(report.Violations) > 0 && time.Now().Before(deadline) && time.Since(unsettledAt) < playbackTimeout {
			r.logf("not converged: %v", report.Violations[0])
			continue
		}
		for _, e := range observations {
			r.logf("%v", e)
		}
		if r.includes(schedule.RevokeKey) {
			report = history.Check(append(events, r.restoreSnapshot()))
		}
		report.Counts["simulated seconds"] = int(r.now() / history.Second)
		return report
	}
}

func (r *run) includes(op schedule.Op) bool {
	return slices.ContainsFunc(r.Steps, func(s schedule.Step) bool { return s.Op == op })
}

func (r *run) observe() (all []history.Event) {
	leader, voters := r.raft()
	cluster := history.Event{Kind: history.Cluster}
	if leader == "" {
		cluster.Error = "without a quorum"
	}
	for _, p := range r.running() {
		if cluster.Nodes++; slices.Contains(voters, p.Name()) {
			cluster.Voters++
		}
		all = append(all, p.list(r.room))
		if r.UsesService() {
			all = append(all, r.observeService(p.Name()))
		}
		for _, room := range r.groupRooms() {
			all = append(all, p.list(room))
		}
		if r.includes(schedule.Move) {
			all = append(all, p.list(sideRoom))
		}
		if r.includes(schedule.ClaimPIN) || r.includes(schedule.RevokeKey) {
			all = append(all, p.entries(history.Stored))
		}
	}
	for _, p := range r.pages {
		if v, open := p.View(); open {
			all = append(all, v)
		}
	}
	return append(all, cluster, r.running()[0].sessionHistory())
}

func (p *process) sessionHistory() history.Event {
	list, err := p.node.Admin().ListSessions(context.Background(), &sessionspb.ListRequest{Limit: sessionLimit})
	e := history.Event{Kind: history.Recorded, Node: p.Name(), Entries: make(map[string]string), Error: errorText(err)}
	for _, s := range list.GetSessions() {
		for _, leg := range s.Legs {
			e.Entries[s.Sid+"@"+leg.Node] = s.Identity
		}
	}
	return e
}

func (p *process) list(room string) history.Event {
	e := history.Event{Kind: history.Listing, Node: p.Name(), Room: room}
	rooms, participants, bearer := new(livekit.ListRoomsResponse), new(livekit.ListParticipantsResponse), token(backendClaims(room))
	err := twirp(p.Host, p.Name(), "ListRooms", bearer, &livekit.ListRoomsRequest{Names: []string{room}}, rooms)
	if len(rooms.Rooms) > 0 {
		e.RoomSid, e.Value = rooms.Rooms[0].Sid, rooms.Rooms[0].Metadata
		err = twirp(p.Host, p.Name(), "ListParticipants", bearer, &livekit.ListParticipantsRequest{Room: room}, participants)
	}
	for _, info := range participants.Participants {
		if info.Kind != livekit.ParticipantInfo_EGRESS {
			e.Participants = append(e.Participants, browser.Summarize(info))
		}
	}
	e.Error = errorText(err)
	return e
}

// entries returns a node's dispatch rules, and whether it rejects spareKey.
func (p *process) entries(kind history.Kind) history.Event {
	e := history.Event{Kind: kind, Node: p.Name(), Entries: make(map[string]string)}
	request, rules := new(livekit.ListSIPDispatchRuleRequest), new(livekit.ListSIPDispatchRuleResponse)
	e.Error = errorText(twirp(p.Host, p.Name(), "ListSIPDispatchRule", token(backendClaims("")), request, rules))
	for _, rule := range rules.Items {
		e.Entries["rule/"+rule.SipDispatchRuleId] = rule.Rule.GetDispatchRuleDirect().GetPin()
	}
	spare := must(auth.Mint(spareKey, p.options.Config.Keys[spareKey], backendClaims(""), time.Hour))
	if strings.HasPrefix(errorText(twirp(p.Host, p.Name(), "ListSIPDispatchRule", spare, request, nil)), "HTTP 401") {
		e.Entries["key/"+spareKey] = "revoked"
	}
	return e
}

func (p *process) saveSnapshot() (*state.State, error) {
	url := "http://" + p.options.Config.Admin
	tokenFile := must(fetch(p.Host, must(http.NewRequest(http.MethodGet, url+admin.TokenPath, nil))))
	req := must(http.NewRequest(http.MethodGet, url+"/snapshot", nil))
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(must(os.ReadFile(string(tokenFile))))))
	saved, err := fetch(p.Host, req)
	if err != nil {
		return nil, err
	}
	return state.Decode(saved)
}

// restoreSnapshot saves a snapshot, starts an isolated node from it, and returns that node's entries.
func (r *run) restoreSnapshot() history.Event {
	snapshot, err := r.running()[0].saveSnapshot()
	if err != nil {
		return history.Event{Kind: history.Restored, Error: err.Error()}
	}
	m := r.newMachine(len(r.machines))
	r.net.Isolate(m.Name())
	check(consensus.Restore(m.Name(), m.options.Config.DataDir, snapshot, time.Now()))
	r.boot(m)
	defer r.cleanups.Go(m.process.close)
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	must(m.process.node.WaitLeader(ctx, 1))
	return m.process.entries(history.Restored)
}
