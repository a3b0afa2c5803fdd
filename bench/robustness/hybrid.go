package robustness

import (
	"strings"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

// listedVisit is an entry of the attendance list.
type listedVisit struct {
	Attendee, Name string
	FormerNames    []string `json:"former_names"`
}

// listedNames returns all names of an identity in the attendance list, separated by commas.
func listedNames(visits []listedVisit, identity string) string {
	var names []string
	for _, v := range visits {
		if strings.HasPrefix(identity, v.Attendee+"-") {
			names = append(append(names, v.FormerNames...), v.Name)
		}
	}
	return strings.Join(names, ",")
}

// attend starts a participant's request to the meeting service. It returns false if the step is not one.
func (r *run) attend(s schedule.Step) bool {
	if s.Op != schedule.SitAtTable && s.Op != schedule.AcceptGroup && s.Op != schedule.Rename {
		return false
	}
	v, present := r.view(s.Target)
	if !present || v.Sid == "" {
		return true
	}
	e := history.Event{
		Kind: history.Call, Since: r.now(), Node: r.balance(r.random(s), "").Name(), Room: r.room, Identity: v.Identity,
	}
	r.steps.Go(func() {
		pass := r.knock(e.Node, s.Target).Pass
		send := func(request string, body object) reply {
			return r.requestWithPass(e.Node, s.Target, pass, request, body)
		}
		switch s.Op {
		case schedule.SitAtTable:
			e.Name, e.Error = history.SitAtTable, send("POST companion", object{"on": true}).Code
		case schedule.Rename:
			e.Name, e.Key, e.Value, e.Sid = history.Rename, history.OwnName, s.Target+" "+s.Arg, v.Sid
			e.Error = send("POST name", object{"name": e.Value}).Code
		case schedule.AcceptGroup:
			group := send("GET groups", nil).Invited
			if group == "" {
				return
			}
			e.Name, e.Key, e.Value = history.SendToGroup, "group/"+v.Identity, history.GroupNumber("-group-"+group)
			e.Reason, e.Error = history.Accepted, send("POST groups/choose", object{"group": group}).Code
		}
		r.record(e)
	})
	return true
}
