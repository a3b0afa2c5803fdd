package rights

import (
	"testing"
	"time"

	meetpb "maille/proto/meet"
)

func TestDecide(t *testing.T) {
	const now, made = 10_000_000, 9_990_000
	on, old := &meetpb.Decision{On: true, MadeMs: made}, &meetpb.Decision{On: true, MadeMs: now - 61_000}
	exempt := &meetpb.Decision{On: true, MadeMs: made, Present: []string{"guest-a"}}
	link, users, waiting := &meetpb.Meeting{Access: meetpb.Access_LINK}, &meetpb.Meeting{Access: meetpb.Access_SIGNED_IN}, new(meetpb.Meeting)
	ended := func(agoS int64) *meetpb.Meeting {
		return &meetpb.Meeting{Access: meetpb.Access_LINK, EndedS: now/1000 - agoS}
	}
	guest, user := Standing{Attendee: "guest-a"}, Standing{Attendee: "user-a"}
	held := Standing{Attendee: "guest-a", Removal: &meetpb.Decision{On: true, Waiting: true, MadeMs: made}}
	former := Standing{Attendee: "host-a", FormerHost: true}
	exemptHost := &meetpb.Decision{On: true, MadeMs: made, Present: []string{"host-a"}}
	screened := Controls{Meeting: link, Screening: on, AnyoneOut: true}
	for _, tt := range []struct {
		name     string
		controls Controls
		standing Standing
		proof    Proof
		want     Verdict
	}{
		{"user among users", Controls{Meeting: users}, user, Proof{}, Admitted},
		{"guest among users", Controls{Meeting: users}, Standing{Attendee: "guest-a", Admission: on}, Proof{}, SignInRequired},
		{"user in a waiting room", Controls{Meeting: waiting}, user, Proof{}, NeedsApproval},
		{"approval not replicated yet", Controls{Meeting: waiting}, guest, Proof{AdmittedMs: made}, Admitted},
		{"approval of the last meeting", Controls{Meeting: waiting, FinishedMs: made}, Standing{Attendee: "guest-a", Admission: on}, Proof{AdmittedMs: made}, NeedsApproval},
		{"token hoarded before a removal", screened, guest, Proof{AdmittedMs: made}, NeedsApproval},
		{"user after another's removal", screened, user, Proof{}, Admitted},
		{"present when access changed", Controls{Meeting: users, Screening: exempt}, guest, Proof{}, Admitted},
		{"removed co-host", Controls{Meeting: link, Lock: exempt}, Standing{Attendee: "guest-a", Cohost: on, Removal: on}, Proof{}, Removed},
		{"host and a lock", Controls{Meeting: users, Lock: on}, Standing{Attendee: "host-a"}, Proof{}, Admitted},
		{"user and a lock", Controls{Meeting: users, Lock: exempt}, user, Proof{AdmittedMs: now}, Locked},
		{"left before a lock", Controls{Meeting: link, Lock: on}, guest, Proof{JoinedMs: 1, SeenMs: made - 1}, Locked},
		{"joined after a lock", Controls{Meeting: link, Lock: on}, guest, Proof{JoinedMs: made + 1, SeenMs: now}, Locked},
		{"unlisted during a lock", Controls{Meeting: link, Lock: on}, guest, Proof{JoinedMs: 1, SeenMs: now}, Admitted},
		{"failover during a lock", Controls{Meeting: link, Lock: on}, guest, Proof{JoinedMs: 1, Resuming: true}, Admitted},
		{"resume long after a lock", Controls{Meeting: link, Lock: old}, guest, Proof{JoinedMs: 1, Resuming: true}, Locked},
		{"signed-out host", Controls{Meeting: link}, Standing{Attendee: "host-a"}, Proof{Revoked: true}, SignedOut},
		{"sent out", Controls{Meeting: link, Lock: exempt}, held, Proof{AdmittedMs: now}, Held},
		{"former host's pass", Controls{Meeting: waiting}, former, Proof{AdmittedMs: made}, NeedsApproval},
		{
			"former host's call",
			Controls{Meeting: waiting},
			former,
			Proof{AdmittedMs: made, SeenMs: Connected},
			Admitted,
		},
		{"former host and a lock", Controls{Meeting: waiting, Lock: exemptHost}, former, Proof{}, Locked},
		{"present under an alias", Controls{Meeting: link, Lock: exemptHost}, user, Proof{}, Admitted},
		{"ended", Controls{Meeting: ended(3599)}, user, Proof{}, Ended},
		{"ended an hour ago", Controls{Meeting: ended(3600)}, guest, Proof{}, Admitted},
	} {
		if got := tt.controls.Decide(tt.standing, tt.proof, time.UnixMilli(now)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestLaterScreenDecisionCounts(t *testing.T) {
	allowed := Standing{Attendee: "guest-a", Screen: &meetpb.Decision{On: true, MadeMs: 2}}
	for forbiddenMs, want := range map[int64]bool{1: true, 3: false} {
		if got := (Controls{Screen: &meetpb.Decision{MadeMs: forbiddenMs}}).MayShare(allowed); got != want {
			t.Errorf("forbidden to all at %d: may share %t", forbiddenMs, got)
		}
	}
}

func TestWhoPublishesInAWebinar(t *testing.T) {
	on := func(ms int64) *meetpb.Decision { return &meetpb.Decision{On: true, MadeMs: ms} }
	for name, tt := range map[string]struct {
		standing Standing
		want     bool
	}{
		"audience":                    {Standing{}, false},
		"co-host":                     {Standing{Cohost: on(1)}, true},
		"given the floor":             {Standing{Floor: on(3)}, true},
		"floor taken back":            {Standing{Floor: &meetpb.Decision{MadeMs: 3}}, false},
		"floor of an earlier webinar": {Standing{Floor: on(1)}, false},
	} {
		tt.standing.Attendee = "guest-a"
		if got := (Controls{Webinar: on(2)}).MayPublish(tt.standing); got != tt.want {
			t.Errorf("%s: MayPublish = %t", name, got)
		}
		if !(Controls{Webinar: on(2), FinishedMs: 4}).MayPublish(tt.standing) {
			t.Errorf("%s: cannot publish in the next meeting", name)
		}
	}
}
