package meet

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"maille/node/api"
	"maille/node/clientaddr"
	"maille/node/meet/admission"
	"maille/node/meet/directory"
	"maille/node/signal"
	meetpb "maille/proto/meet"
)

const (
	// HomePath is the service's home page. All of its routes except those of sign-in are below it.
	HomePath     = "/m/"
	meetingsPath = HomePath + "api/meetings"
	// bodyLimit fits the IDs of a full waiting room, in bytes.
	bodyLimit = 16 << 10
)

// audience says who can call a route of a meeting.
type audience int

const (
	invitees   audience = iota // anyone with the link
	members                    // anyone who has been admitted
	moderators                 // hosts and co-hosts
	hosts                      // the owner and the co-organisers
	owners                     // the owner, or a holder of the host link
)

func (s *Service) serveAPI() {
	s.handle("GET "+HomePath+"api/session", s.session)
	s.handle("GET "+meetingsPath, s.listOwn)
	s.handle("POST "+meetingsPath, s.createOwn)
	s.handle("POST "+meetingsPath+"/{id}/forget", s.forgetHost)
	s.handle("GET "+meetingsPath+"/{id}/shared/{key}", s.listShared)
	s.handle("GET "+meetingsPath+"/{id}/shared/{key}/{name}", s.serveShared)
	s.deps.HTTP.HandleFunc("OPTIONS "+meetingsPath+"/", allowPass)

	s.route("POST /open", invitees, s.open)
	s.route("POST /join", invitees, s.join)
	s.route("POST /leave", invitees, s.leave)
	s.route("GET /notices", invitees, s.notices)
	s.route("GET /calendar", invitees, s.calendarFile)
	s.route("POST /test", invitees, s.testConnection)
	s.route("GET /state", members, s.state)
	s.route("POST /hand", members, s.raiseHand)
	s.route("GET /chat", members, s.listMessages)
	s.route("POST /chat", members, s.keepMessage)
	s.route("POST /chat/history", moderators, s.openChat)
	s.route("POST /subtitles", members, s.startSubtitles)
	s.route("POST /transcription", moderators, s.setTranscription)
	s.route("POST /admit", moderators, s.admit)
	s.route("POST /refuse", moderators, s.refuse)
	s.route("POST /mute", moderators, s.mute)
	s.route("POST /lower", moderators, s.lowerHands)
	s.route("POST /remove", moderators, s.expel)
	s.route("POST /readmit", moderators, s.readmit)
	s.route("POST /lock", moderators, s.lock)
	s.route("POST /screen", moderators, s.allowScreen)
	s.route("POST /webinar", moderators, s.setWebinar)
	s.route("POST /floor", moderators, s.giveFloor)
	s.route("POST /end", moderators, s.end)
	s.route("POST /cohost", hosts, s.nameCohost)
	s.route("POST /revoke", hosts, s.revokeOwn)
	s.route("PATCH ", hosts, s.updateOwn)
	s.route("DELETE ", owners, s.removeOwn)
	s.route("POST /organisers", owners, s.nameOrganiser)
	s.route("DELETE /organisers", hosts, s.dismissOrganiser)
	s.route("POST /owner", owners, s.handOver)

	s.route("POST /recording/start", moderators, s.startRecording)
	s.route("POST /recording/stop", moderators, s.stopRecording)
	s.route("GET /files", hosts, s.listFiles)
	s.route("GET /files/{name}", hosts, s.serveFile)
	s.route("DELETE /files/{item}", hosts, s.deleteFile)
	s.route("POST /files/{item}/retry", hosts, s.retryMinutes)
	s.route("POST /shares", hosts, s.share)
	s.route("DELETE /shares/{item}", hosts, s.unshare)
	s.route("GET /attendance", hosts, s.listAttendance)
	s.route("DELETE /attendance", hosts, s.deleteAttendance)
}

// call is one request to the JSON API.
type call struct {
	w       http.ResponseWriter
	r       *http.Request
	ctx     context.Context
	address string
	body    []byte
	browser string // see Service.browser
	key     string // the API key of an application

	// These fields are set for the routes of a meeting.
	meeting  *meetpb.Meeting
	controls admission.Controls
	pass     pass
	standing admission.Standing
	// target and setting describe a host's action in the audit log.
	target, setting string
}

func (c *call) room() string         { return directory.RoomName(c.meeting.Id) }
func (c *call) role() admission.Role { return c.controls.Role(c.standing) }

// decode treats an empty body as an empty object.
func (c *call) decode(request any) error {
	if len(c.body) > 0 && json.Unmarshal(c.body, request) != nil {
		return invalid("the body is not the JSON object that this request takes")
	}
	return nil
}

// handler returns the value to send as JSON, nil for an empty response, or written.
type handler func(*call) (any, error)

// written is the result of a handler that has sent the response itself.
var written = new(byte)

var sameOrigin = http.NewCrossOriginProtection()

// allowPass lets a page use its pass on another node. Browsers refuse to combine "*" with cookies.
func allowPass(w http.ResponseWriter, r *http.Request) {
	signal.SetOrigin(w.Header(), r)
	w.Header().Set("Access-Control-Allow-Origin", "*")
}

// handle registers a route of the JSON API.
func (s *Service) handle(pattern string, h handler) {
	s.deps.HTTP.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		switch result, err := s.run(w, r, h); {
		case err != nil:
			f := failureOf(err)
			if f == errNotFound {
				s.metrics.count(eventUnknownLink)
			} else if f.status >= http.StatusInternalServerError {
				s.deps.Log.Info("meeting request failed", "route", pattern, "err", err)
			}
			writeJSON(w, f.status, map[string]string{"code": f.code, "message": f.message})
		case result == nil:
			w.WriteHeader(http.StatusNoContent)
		case result != written:
			writeJSON(w, http.StatusOK, result)
		}
	})
}

func (s *Service) run(w http.ResponseWriter, r *http.Request, h handler) (any, error) {
	if _, ok := bearer(r); ok { // such a request may come from any site, so its cookies must not count
		allowPass(w, r)
		r = r.Clone(r.Context())
		r.Header.Del("Cookie")
	} else if sameOrigin.Check(r) != nil {
		return nil, errCrossOrigin
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyLimit))
	if err != nil {
		return nil, invalid("the body is incomplete, or longer than %d bytes", bodyLimit)
	}
	return h(&call{w: w, r: r, ctx: r.Context(), body: body, address: clientaddr.Of(r).Client(s.deps.Config.TrustsProxy)})
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has gone
}

// route registers a route of one meeting. The pattern's path is relative to the meeting's.
func (s *Service) route(pattern string, who audience, h handler) {
	method, path, _ := strings.Cut(pattern, " ")
	s.handle(method+" "+meetingsPath+"/{id}"+path, func(c *call) (any, error) {
		if err := s.authorize(c, who); err != nil {
			return nil, err
		}
		c.ctx = api.OnBehalfOf(c.ctx, string(c.pass.Attendee), c.address)
		if who == invitees || method == http.MethodGet {
			return h(c)
		}
		if err := s.limitAction(c); err != nil {
			return nil, err
		}
		result, err := h(c)
		if who >= moderators {
			s.audit(c, strings.TrimSpace(pattern), err)
		}
		return result, err
	})
}

// authorize fills in the meeting and the caller.
func (s *Service) authorize(c *call, who audience) (err error) {
	if c.meeting, err = s.lookUp(c.r.PathValue("id")); err != nil {
		return err
	}
	if c.pass, err = s.identify(c); err != nil {
		return err
	}
	c.controls, c.standing = s.decisions.controls(c.meeting), s.decisions.standing(c.meeting, c.pass.Attendee)
	switch role := c.role(); {
	case who == owners && role == admission.Host && !c.isOwner():
		return errForbidden
	case who == invitees || role == admission.Host:
		return nil
	case c.pass.AdmittedMs == 0:
		return errForbidden
	case c.pass.Round != c.meeting.Round:
		return refusals[admission.Ended]
	case who >= hosts || who == moderators && role != admission.Cohost:
		return errForbidden
	}
	if verdict := c.controls.Decide(c.standing, c.pass.proof(), s.now()); verdict != admission.Admitted {
		return refusals[verdict]
	}
	return nil
}

func (s *Service) limitAction(c *call) error {
	key := string(c.pass.Attendee)
	if !c.role().Moderates() { // a guest can have any number of pseudonyms
		key = c.meeting.Id + c.source()
	}
	if !s.actions.Take(key, s.now()) {
		s.metrics.count(eventRateLimited)
		return errRateLimited
	}
	return nil
}

// audit logs a host's action. The server API calls that it causes have their own entries.
func (s *Service) audit(c *call, action string, err error) {
	result := "ok"
	if err != nil {
		result = failureOf(err).code
	}
	s.opts.Audit(api.Call{
		Method: strings.TrimSpace("Meeting " + action + " " + c.setting), Room: c.room(), Participant: c.target,
		Caller: string(c.pass.Attendee), User: c.pass.User, Key: c.key, Address: c.address, Result: result,
	})
}
