package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/limits/destination"
	"maille/node/store"
	adminpb "maille/proto/admin"
)

// A trial is an operator's test sign-in. It takes the users' path through any node, but ends in a report instead of a session.

// trialKind is only in the nodes' memory. A trial has an empty entry under its ID, and later its report.
var trialKind = store.Kind{Name: "test sign-ins", Prefix: "signin-test/", MaxEntries: 100, MaxBytes: 8 << 20, Life: 10 * time.Minute}

const (
	reportSuffix = "/report"
	// trialPollTimeout is below the timeout of an admin call.
	trialPollTimeout = 8 * time.Second
	// claimTextLimit shortens a claim such as a photo, in characters.
	claimTextLimit = 2000
)

// Test starts a trial if id is empty. Otherwise it waits a few seconds for that trial's report.
func (s *Service) Test(ctx context.Context, id, origin string) (*adminpb.SignInTest, error) {
	if s == nil {
		return nil, status.Error(codes.FailedPrecondition, "sign-in is off on this node; set meetings.oidc.issuer and restart the node")
	}
	if id == "" {
		if _, err := s.provider.discover(); err != nil {
			return nil, status.Errorf(codes.FailedPrecondition, "the provider is %s; check meetings.oidc.issuer", excerpt(err))
		}
		id = rand.Text()
		return &adminpb.SignInTest{Id: id, Url: origin + signInPath + "?test=" + id, RedirectUri: origin + callbackPath}, s.trials.Share(id, new(adminpb.SignInTest))
	}
	if _, ok := s.trials.Get(id); !ok {
		return nil, status.Error(codes.FailedPrecondition, "the browser did not return from the provider in time; if the provider showed an error, check the client's ID and redirect URI there")
	}
	ctx, cancel := context.WithTimeout(ctx, trialPollTimeout)
	defer cancel()
	report, _ := s.trials.Await(ctx, id+reportSuffix)
	return cmp.Or(report, &adminpb.SignInTest{Id: id}), nil
}

// trial returns id if it is that of a trial, and otherwise "".
func (s *Service) trial(id string) string {
	if _, ok := s.trials.Get(id); !ok || strings.HasSuffix(id, reportSuffix) {
		return ""
	}
	return id
}

func (s *Service) finishTrial(w http.ResponseWriter, trial string, id *identity, failure error) {
	if err := s.trials.Share(trial+reportSuffix, reportOf(s.rules(), id, failure)); err != nil {
		http.Error(w, status.Convert(err).Message(), http.StatusServiceUnavailable)
		return
	}
	_, _ = io.WriteString(w, "The test is over, and its result is in the administrator's terminal. You can close this page.\n")
}

func reportOf(cfg config.OIDC, id *identity, failure error) *adminpb.SignInTest {
	if failure != nil {
		return &adminpb.SignInTest{Done: true, Error: excerpt(failure)}
	}
	f := factsOf(cfg, id.claims)
	r := f.rights(cfg)
	report := &adminpb.SignInTest{
		Done: true, Name: userOf(cfg, id.claims).Name, Allowed: r.signIn.ok, Claims: make(map[string]string),
		SignIn: r.signIn.String(), Create: r.create.String(), Colleague: r.colleague.String(),
	}
	for _, rule := range cfg.DeadRules() {
		report.Notes = append(report.Notes, rule.Problem)
	}
	report.Notes = append(report.Notes, id.notes...)
	id.claims.flatten("", report.Claims)
	return report
}

// flatten lists the claims under the names by which rules select them.
func (c claims) flatten(prefix string, into map[string]string) {
	for name, value := range c {
		if nested, ok := value.(map[string]any); ok {
			claims(nested).flatten(prefix+name+".", into)
		} else {
			text, _ := json.Marshal(value) // it was decoded from JSON
			into[prefix+name] = displayText(string(text), claimTextLimit)
		}
	}
}

// Check tests what can be tested without a user: the provider's metadata, and whether it accepts the client's secret.
func Check(ctx context.Context, cfg config.OIDC, proxy string, dial destination.Dial, origin string) error {
	p := newProvider(cfg, "", proxy, dial)
	d, err := p.discover()
	if err != nil {
		return errors.New(excerpt(err))
	}
	if _, err := p.exchange(ctx, d, origin+callbackPath, attempt{}, "unknown-code"); rejectsClient(err) {
		return errors.New("it rejects client_id or client_secret")
	} else if errors.Is(err, errUnavailable) {
		return errors.New(excerpt(err))
	}
	return nil
}
