package doctor

import (
	"context"

	"maille/node/meet/signin"
)

func (e *examination) signIn(ctx context.Context) {
	o := e.cfg.Meetings.OIDC
	if o.Issuer == "" {
		return
	}
	if err := signin.Check(ctx, o, e.cfg.OutboundProxy, e.Net.DialContext, e.cfg.MeetingsURL()); err != nil {
		e.report(Failed, "check the provider, and issuer, client_id and client_secret under meetings.oidc", "users cannot sign in with %s: %v", o.Issuer, err)
	} else {
		e.report(OK, "", "%s answers, and does not reject this client; to test an account, run:  maille meeting test-sign-in", o.Issuer)
	}
	for _, rule := range o.DeadRules() {
		e.report(Warning, rule.Correction, "%s", rule.Problem)
	}
}
