package admin

import (
	"cmp"
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/audit"
	"maille/node/cutover"
	"maille/node/quality/sessions/part"
	adminpb "maille/proto/admin"
	cutoverpb "maille/proto/cutover"
	sessionspb "maille/proto/sessions"
)

// action describes a finished call for the audit log. It copies named fields only, so no secret can reach the log.
func action(who caller, method string, req, res any, err error) audit.Action {
	a := audit.Action{Method: method, Caller: who.name, Result: "ok", Refused: status.Code(err) == codes.PermissionDenied}
	if err != nil {
		a.Result = status.Code(err).String()
	}
	if r, ok := req.(interface{ GetRoom() string }); ok {
		a.Room = withoutLinkKey(r.GetRoom())
	}
	if r, ok := req.(interface{ GetNode() string }); ok {
		a.Target = r.GetNode()
	}
	switch req := req.(type) {
	case *sessionspb.ListRequest:
		a.Participant, a.Target = req.Identity, part.Prefix(req.Prefix)
	case *sessionspb.ShowRequest:
		shown, _ := res.(*sessionspb.ShowResponse)
		a.Target, a.Room, a.Participant = req.Sid, shown.GetSession().GetRoom(), shown.GetSession().GetIdentity()
	case *sessionspb.EraseRequest:
		a.Participant = req.Identity
	case *adminpb.CreateMeetingRequest, *adminpb.MeetingRequest:
		meeting, _ := res.(*adminpb.Meeting)
		a.Room = meeting.GetRoom()
	case *adminpb.ListMeetingsRequest:
		a.Target = withoutLinkKey(req.Find)
	case *adminpb.SearchRequest:
		a.Target = withoutLinkKey(req.Text)
	case *adminpb.UserRequest:
		report, _ := res.(*adminpb.UserReport)
		a.Participant, a.Target = req.User, cmp.Or(req.To, report.GetUser().GetId())
	case *cutoverpb.Rule:
		a.Target = cutover.Describe(req)
	case *adminpb.DrainRequest:
		if req.Undrain {
			a.Method = "Undrain"
		}
	case *adminpb.SetLogLevelRequest:
		a.Target = strings.TrimSpace(req.Node + " " + req.Level)
	case *adminpb.ChangeKeyRequest:
		changed, _ := res.(*adminpb.ChangeKeyResponse)
		a.Method += " " + req.Action + " " + req.Kind
		if req.Now {
			a.Method += " now"
		}
		a.Target = cmp.Or(req.Id, changed.GetId()) // the node chooses the name if the request has none
		if req.Replaces != "" {
			a.Target += " replaces " + req.Replaces
		}
	case *adminpb.CertificatesRequest:
		var nodes []string
		for _, issued := range req.Issued {
			nodes = append(nodes, issued.Node)
		}
		a.Target = strings.Join(nodes, " ")
	}
	return a
}

var meetingLink = regexp.MustCompile(`(/m/\w+)/\S*`)

// withoutLinkKey removes the secret from a meeting's link that an operator has searched for.
func withoutLinkKey(text string) string { return meetingLink.ReplaceAllString(text, "$1") }
