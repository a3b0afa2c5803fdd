package meet

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/meet/rights"
)

// The tests in this file cover every route that the router has, so they include a new one.

const chunkRoute = "POST " + rights.MeetingPath + "/attachments/{item}"

// survey is a meeting that anyone with the link can enter.
type survey struct {
	*fixture
	meeting reply
}

func runSurvey(t *testing.T, test func(*testing.T, *survey)) {
	run(t, func(cfg *config.Config) {
		withProvider(cfg)
		cfg.Meetings.ChatFileMB, cfg.Meetings.PerUser = 10, 1000
		cfg.Scopes = config.Scopes{{Name: "calendar", Keys: []string{"calendar"}, MeetingsFor: []string{"example.org"}}}
	}, func(t *testing.T, f *fixture) {
		f.call = func(context.Context, string, proto.Message) (proto.Message, error) {
			return nil, status.Error(codes.NotFound, "the room is empty")
		}
		f.verify = func(token string) (*auth.Claims, error) {
			if token == "calendar" {
				return &auth.Claims{Key: token, Video: &auth.Grants{RoomCreate: true}}, nil
			}
			return (&auth.Verifier{Keys: f.deps.Keys.Keys}).Verify(token)
		}
		s := &survey{fixture: f}
		s.renew()
		test(t, s)
	})
}

// renew refills all budgets, and replaces the meeting, which a route may have deleted.
func (s *survey) renew() {
	time.Sleep(10 * time.Second)
	s.meeting = s.expect("", "user=host", "POST", `{"access":"link"}`)
}

// enter returns the credential with which a new visitor calls a route.
func (s *survey) enter(cookie, route string) string {
	joined := s.expect("", cookie, "POST /"+s.meeting.ID+"/join", joinBody(s.meeting))
	if strings.Contains(route, " /rtc/") {
		return "Bearer " + joined.Token
	}
	return "Bearer " + joined.Pass
}

// mostEntitled returns a credential that a route accepts, or "" if it needs none or has it in its path.
func (s *survey) mostEntitled(route string) string {
	switch rights.AudienceOf(route) {
	case rights.Anyone, rights.Readers:
		return ""
	case rights.Accounts:
		return "user=host"
	case rights.Applications:
		return "Bearer calendar"
	}
	return s.enter("user=host", route)
}

// send declares a length, whatever the body has.
func (s *survey) send(route, credential string, body io.Reader, length int) (out struct{ Code, Message string }) {
	method, path, _ := strings.Cut(route, " ")
	path = strings.NewReplacer("{id}", s.meeting.ID, "{item}", strings.Repeat("A", 26), "{", "", "}", "").Replace(path)
	r, w := httptest.NewRequest(method, "https://meet.example.org"+path, body), httptest.NewRecorder()
	r.ContentLength = int64(length)
	if strings.HasPrefix(credential, "Bearer ") {
		r.Header.Set("Authorization", credential)
	} else {
		r.Header.Set("Cookie", credential)
	}
	s.deps.HTTP.ServeHTTP(w, r)
	if w.Code >= http.StatusBadRequest {
		_ = json.Unmarshal(w.Body.Bytes(), &out)
	}
	return out
}

// upload is a body of spaces that stalls before its end, unless stall is nil.
type upload struct {
	size, read int
	stall      chan struct{}
}

func (u *upload) Read(b []byte) (int, error) {
	if u.read == u.size {
		if u.stall != nil {
			<-u.stall
		}
		return 0, io.ErrUnexpectedEOF
	}
	b = b[:min(len(b), u.size-u.read)]
	for i := range b {
		b[i] = ' '
	}
	u.read += len(b)
	return len(b), nil
}

func TestNoRouteReadsAStrangersBody(t *testing.T) {
	runSurvey(t, func(t *testing.T, s *survey) {
		for _, s.meeting.ID = range []string{s.meeting.ID, "aaaaaaaaaaaa"} {
			for _, route := range s.api.Routes() {
				for _, credential := range []string{"", "Bearer forged"} {
					body := &upload{size: 1 << 20}
					if got := s.send(route, credential, body, body.size); body.read > 4097 || got.Code == "" {
						t.Errorf("%s with %q reads %d bytes, and answers %v", route, credential, body.read, got)
					}
				}
			}
		}
	})
}

// flood returns how many requests a caller gets in one burst, up to limit. They are incomplete, so no handler runs.
func (s *survey) flood(route, credential string, limit int) (served int) {
	for served < limit && s.send(route, credential, new(upload), 1).Code != "rate_limited" {
		served++
	}
	return served
}

func TestEveryRouteLimitsEachCaller(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	runSurvey(t, func(t *testing.T, s *survey) {
		for _, route := range s.api.Routes() {
			who := rights.AudienceOf(route)
			if who <= rights.Readers && who != rights.Accounts {
				continue
			}
			s.renew()
			if served := s.flood(route, s.mostEntitled(route), 1000); served > 500 {
				t.Errorf("%s serves a host %d times in one burst", route, served)
			}
			if who != rights.Invitees && who != rights.Members {
				continue
			}
			time.Sleep(10 * time.Second)
			user, host := s.enter("user=ann", route), s.enter("user=host", route)
			first, second := s.enter("", route), s.enter("", route)
			own := s.flood(route, first, 1000)
			if s.flood(route, first, 1) > 0 || s.flood(route, second, 1) == 0 {
				t.Errorf("%s: a guest has no limit, or shares it with a neighbour", route)
			}
			if own > 200 && !fasttest.Full() {
				continue
			}
			total := own
			for range 30 { // the guest drops their cookies
				total += s.flood(route, s.enter("", route), own)
			}
			if total > 21*own || s.flood(route, user, 1)+s.flood(route, host, 1) != 2 {
				t.Errorf("%s: new identities raise a guest's allowance from %d to %d, or exhaust a user's", route, own, total)
			}
		}
	})
}

func TestStalledUploadsLeaveMemoryForOthers(t *testing.T) {
	runSurvey(t, func(t *testing.T, s *survey) {
		var wg sync.WaitGroup
		stall, uploads := make(chan struct{}), make([]upload, 100)
		before := liveHeap()
		for i := range uploads {
			uploads[i] = upload{size: 1<<20 - 1, stall: stall}
			guest := s.enter("", chunkRoute)
			wg.Go(func() { s.send(chunkRoute, guest, &uploads[i], 1<<20) })
		}
		synctest.Wait()
		if grown := liveHeap() - before; grown > 16<<20 {
			t.Errorf("the guests at one address hold %d MiB", grown>>20)
		}
		for _, user := range []string{"user=ann", "user=host"} {
			chunk := strings.NewReader(strings.Repeat("x", 1<<20))
			if got := s.send(chunkRoute, s.enter(user, chunkRoute), chunk, chunk.Len()); got.Code == "rate_limited" {
				t.Errorf("%s cannot upload", user)
			}
		}
		close(stall)
		wg.Wait()
	})
}

func TestOneMeetingCannotUseUpItsOwnersWrites(t *testing.T) {
	runSurvey(t, func(t *testing.T, s *survey) {
		route := "PATCH /" + s.meeting.ID
		s.send("GET /m/api/session", "user=clerk", nil, 0)
		s.expect("", "user=host", "POST /"+s.meeting.ID+"/organisers", `{"email":"clerk@example.org"}`)
		time.Sleep(time.Minute)
		for range 100 {
			s.expect("invalid", "user=clerk", route, `{"access":"nobody"}`)
		}
		for i := range 50 {
			body := fmt.Sprintf(`{"title":"%d"}`, i)
			if got := s.send("PATCH "+rights.MeetingPath, "user=clerk", strings.NewReader(body), len(body)); i == 0 && got.Code != "" {
				t.Errorf("invalid requests have used up the budget: %v", got)
			}
		}
		s.expect("", "user=host", "POST", "")
	})
}

func TestGuestsCannotFillTheTableOfHands(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	runSurvey(t, func(t *testing.T, s *survey) {
		lower := func(id string, guests int) {
			for i := range guests {
				s.api.Decisions.SetHand(s.api.Directory.Get(id), rights.Attendee(fmt.Sprint("guest-", i)), false, time.Now())
			}
		}
		lower(s.meeting.ID, 2600)
		s.renew()
		lower(s.meeting.ID, 1)
		if n := s.entries("meet/hand/"); n != 2501 {
			t.Errorf("%d hands are stored, want 2,500 of one meeting and that of another", n)
		}
	})
}
