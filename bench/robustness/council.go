package robustness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

const (
	// ballotAttempts, ballotInterval apart, outlast most faults.
	ballotAttempts, ballotInterval = 20, time.Second
	// groupCount leaves some users together.
	groupCount = 2
	// motion is the route of the vote.
	motion = "polls/motion"
)

// vote has the fields of a reply that describe a poll.
type vote struct {
	State        string
	Cancellation string
	Turnout      int
	Current      struct{ Ballots []struct{ Number int } }
	Roll         []struct {
		Name   string
		Voted  bool
		Choice *int
	}
	Receipts []struct {
		Code   string
		Choice int
	}
}

// chair starts a step of the groups or the vote. It returns false if the step is not one.
func (r *run) chair(s schedule.Step) bool {
	node := r.balance(r.random(s), "").Name()
	action, ok := map[schedule.Op]func(){
		schedule.OpenGroups:  func() { r.openGroups(node) },
		schedule.SendToGroup: func() { r.sendToGroup(node, s) },
		schedule.CloseGroups: func() { r.regroup(node, "close", nil, r.everyoneIn(func(int) string { return "" })) },
		schedule.OpenVote:    func() { r.openVote(node, s.Arg) },
		schedule.Vote:        func() { r.vote(s) },
		schedule.CloseVote:   func() { r.endVote(node, history.Close) },
		schedule.CancelVote:  func() { r.endVote(node, history.Cancel) },
	}[s.Op]
	if ok {
		r.steps.Go(action)
	}
	return ok
}

// everyoneIn returns the number of a group for each identity so far, or "" for the main room.
func (r *run) everyoneIn(group func(i int) string) map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	groups := make(map[string]string)
	for i, name := range slices.Sorted(maps.Keys(r.users)) {
		groups[r.users[name].identity] = group(i)
	}
	return groups
}

func (r *run) openGroups(node string) {
	numbers := r.everyoneIn(func(i int) string { return fmt.Sprint(1 + i%groupCount) })
	var groups []object
	for i := range groupCount {
		name, members := fmt.Sprint(i+1), slices.Sorted(maps.Keys(numbers))
		members = slices.DeleteFunc(members, func(identity string) bool { return numbers[identity] != name })
		groups = append(groups, object{"name": name, "members": members})
	}
	r.regroup(node, "open", object{"groups": groups}, numbers)
}

func (r *run) sendToGroup(node string, s schedule.Step) {
	v, present := r.view(s.Target)
	if groups := r.request(node, schedule.Host, "GET groups", nil).Groups; present && len(groups) > 0 {
		id := groups[r.random(s, "group").IntN(len(groups))].ID
		r.regroup(node, "assign", object{"identity": v.Identity, "group": id},
			map[string]string{v.Identity: history.GroupNumber("-group-" + id)})
	}
}

// regroup sends a request, and records the group to which it sends each identity.
func (r *run) regroup(node, route string, body object, groups map[string]string) {
	e := history.Event{Kind: history.Call, Name: history.SendToGroup, Since: r.now(), Node: node, Room: r.room}
	e.Error = r.request(node, schedule.Host, "POST groups/"+route, body).Code
	for _, identity := range slices.Sorted(maps.Keys(groups)) {
		e.Identity, e.Key, e.Value = identity, "group/"+identity, groups[identity]
		r.record(e)
	}
}

// groupRooms returns those that a page has been in.
func (r *run) groupRooms() (rooms []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.events {
		if history.GroupNumber(e.Room) != "" && !slices.Contains(rooms, e.Room) {
			rooms = append(rooms, e.Room)
		}
	}
	return rooms
}

func (r *run) openVote(node, kind string) {
	r.request(node, schedule.Host, "POST polls", object{"id": "motion", "kind": kind, "question": "Adopt the budget?"})
	var voters []string
	for _, p := range r.request(node, schedule.Host, "GET voters", nil).People {
		voters = append(voters, p.ID)
	}
	r.request(node, schedule.Host, "POST "+motion+"/open", object{"voters": voters})
}

// vote repeats one ballot on any node until it is acknowledged or refused, and records the former.
func (r *run) vote(s schedule.Step) {
	random := r.random(s)
	choice, nonce := random.IntN(3), fmt.Sprintf("%032x", random.Uint64())
	e := history.Event{Kind: history.Call, Name: history.CastBallot, Since: r.now(), Value: fmt.Sprint(choice)}
	pass, number := "", -1
	for range ballotAttempts {
		e.Node = r.balance(random, "").Name()
		if number < 0 {
			pass = r.knock(e.Node, s.Target).Pass
			for _, b := range r.requestWithPass(e.Node, s.Target, pass, "GET polls", nil).Current.Ballots {
				number = b.Number
			}
		}
		if number >= 0 {
			ballot := object{"number": number, "choice": choice, "nonce": nonce}
			switch answer := r.requestWithPass(e.Node, s.Target, pass, "POST "+motion+"/ballot", ballot); answer.Code {
			case "":
				e.Key, e.ID = "voter/"+s.Target, answer.Receipt
				r.record(e)
				return
			case "already_voted", "poll_closed", "poll_cancelled":
				return
			}
		}
		time.Sleep(ballotInterval)
	}
}

// endVote sends one request, and records it with its error.
func (r *run) endVote(node, how string) {
	e := history.Event{Kind: history.Call, Name: history.EndVote, Since: r.now(), Node: node, Value: how}
	e.Error = r.request(node, schedule.Host, "POST "+motion+"/"+how, nil).Code
	r.record(e)
}

// finishVote closes the vote after the last fault, if it was opened.
func (r *run) finishVote() {
	if !r.includes(schedule.OpenVote) {
		return
	}
	for range ballotAttempts {
		code := r.request(r.running()[0].Name(), schedule.Host, "POST "+motion+"/close", nil).Code
		if slices.Contains([]string{"", "no_poll", "poll_not_opened", "poll_cancelled"}, code) {
			return
		}
		time.Sleep(ballotInterval)
	}
}

// observeCouncil adds to the entries of a history.Service event.
func (r *run) observeCouncil(node string, entries map[string]string) {
	for name, u := range r.users {
		answer := r.knock(node, name)
		if !strings.HasPrefix(answer.Room, r.room) {
			continue
		}
		entries["room/"+u.identity] = answer.Room
		if groups := r.requestWithPass(node, name, answer.Pass, "GET groups", nil); groups.Code == "" && name != schedule.Host {
			entries["invited/"+u.identity] = groups.Invited
		}
	}
	result := r.request(node, schedule.Host, "GET "+motion, nil)
	entries["vote"], entries["turnout"] = result.State, fmt.Sprint(result.Turnout)
	entries["cancellation"] = result.Cancellation
	for _, voter := range result.Roll {
		user, _, _ := strings.Cut(voter.Name, " ")
		switch key := "voter/" + user; {
		case voter.Choice != nil:
			entries[key] = fmt.Sprint(*voter.Choice)
		case voter.Voted:
			entries[key] = "secret"
		}
	}
	for _, receipt := range result.Receipts {
		entries["receipt/"+receipt.Code] = fmt.Sprint(receipt.Choice)
	}
}
