package integration

import (
	"slices"
	"strings"
	"time"
)

// This file says who may do and see what in a meeting, as the manual does. It shares nothing with package rights.

// juryModel is the state of a meeting.
type juryModel struct {
	colleaguesEnter, linkSuffices, anyoneOut, locked, webinar, chatShared bool

	said []string
}

// juror is what the hosts have decided about a person, and what the person may have heard.
type juror struct {
	user, organiser, cohost, approved  bool
	out                                string // "removed", "held" or ""
	passesLock, passesScreening, wrote bool
	staysBehind                        bool // as a companion, while their group is open
	signOuts                           int

	inside         *credential // with which the person is connected, or nil
	heard, read    []string    // live
	mayRead        []string
	readInGroup    []string // including their own
	saidWhenLastIn int      // how much of a shared chat they may read
	// missed is what was said since a reload or an outage, which the person gets if they return by catchUpBy.
	missed    []string
	catchUpBy time.Time

	// These fields describe a phone caller.
	floor, muted bool
}

// credential is a browser's cookies, a pass or a token.
type credential struct {
	kind, header string
	holder       *juror
	inbox        *inbox // of the holder
	signOuts     int    // of the holder when it was issued
	asHost       bool   // issued to a co-organiser
	admitted     bool   // issued on entering
	identity     string // of a token
	expelled     bool   // a node has disconnected that identity since, which revokes its tokens
}

func (k *credential) revoked() bool { return k.signOuts < k.holder.signOuts }

func (k *credential) hosts() bool {
	return !k.revoked() && k.holder.organiser && (k.asHost || k.kind == "cookies")
}

// admits reports whether the holder of a credential may be in the meeting.
func (m *juryModel) admits(k *credential) bool {
	j := k.holder
	invited := j.approved || m.colleaguesEnter && j.user ||
		m.linkSuffices && (j.user || !m.anyoneOut || j.passesScreening)
	return k.hosts() || !k.revoked() && j.out == "" && (j.cohost || invited && (!m.locked || j.passesLock))
}

// allows reports whether a credential may use a route. A route that this model does not know is for hosts.
func (m *juryModel) allows(k *credential, method, path string) bool {
	among := func(routes string) bool { return slices.Contains(strings.Fields(routes), path) }
	member := k.hosts() || k.admitted && m.admits(k)
	switch {
	case among("/m/api/session ~/forget"):
		return true
	case among("/m/api/meetings"):
		return k.kind == "cookies" && k.holder.user && !k.revoked()
	case among("/rtc/chat /rtc/validate"):
		return k.kind == "token" && member && !k.expelled
	case k.kind == "token", !strings.HasPrefix(path, "~"), strings.HasPrefix(path, "~/shared/"):
		return false
	case among("~/open ~/join ~/leave ~/test ~/notices ~/calendar"):
		return k.kind == "cookies" || !k.revoked() // without a sign-in, the link is a guest's
	case among("~/state ~/hand ~/subtitles ~/chat ~/groups ~/groups/choose ~/groups/help ~/polls/{item}/ballot"),
		among("~/companion ~/name ~/chat/delete ~/attachments ~/attachments/{item}"),
		method == "GET" && among("~/polls ~/polls/{item}"):
		return member
	case among(`~/admit ~/refuse ~/hold ~/remove ~/readmit ~/lock ~/mute ~/lower ~/screen ~/webinar ~/floor ~/end
		~/chat/history ~/chat/private ~/chat/mode ~/transcription ~/room-microphone ~/interpreter
		~/recording/start ~/recording/stop ~/groups/open ~/groups/assign ~/groups/timer ~/groups/message ~/groups/close
		~/voters ~/polls ~/polls/{item} ~/polls/{item}/open ~/polls/{item}/close ~/polls/{item}/cancel
		~/polls/{item}/record ~/council ~/council/sitting ~/groups/add ~/groups/return ~/stream/stop`):
		return k.hosts() || member && k.holder.cohost
	case slices.Contains([]string{"DELETE ~", "POST ~/organisers", "POST ~/owner"}, method+" "+path):
		return false // only the owner
	}
	return k.hosts()
}

func (m *juryModel) history(j *juror) []string {
	if m.chatShared {
		return m.said[:j.saidWhenLastIn]
	}
	return j.mayRead
}

func (m *juryModel) inAudience(j *juror) bool { return m.webinar && !j.organiser && !j.cohost }

// onStage is false for a new co-organiser until they enter again.
func (m *juryModel) onStage(j *juror) bool {
	return j.inside != nil && (!m.webinar || j.cohost || j.inside.hosts())
}

func (m *juryModel) onAir(caller *juror) bool {
	return caller.inside != nil && !caller.muted && m.maySpeak(caller)
}

func (m *juryModel) maySpeak(caller *juror) bool { return !m.webinar || caller.floor }

func (j *juror) enter(k *credential, now time.Time) {
	if now.Before(j.catchUpBy) {
		j.mayRead = append(j.mayRead, j.missed...)
	}
	j.inside, j.missed = k, nil
}

// exit takes the time by which the person must return to catch up, which is zero if they will not.
func (j *juror) exit(catchUpBy time.Time) { j.inside, j.catchUpBy = nil, catchUpBy }

func (j *juror) witness(line string, said int) {
	if j.inside == nil {
		j.missed = append(j.missed, line)
	} else if j.receives() {
		j.mayRead, j.saidWhenLastIn = append(j.mayRead, line), said
	}
}

func (j *juror) receives() bool { return j.inside != nil && !j.staysBehind }

// outlastRoom keeps the restrictions when the room closes, and forgets the rest.
func (j *juror) outlastRoom() {
	j.exit(time.Time{})
	j.approved, j.cohost, j.mayRead, j.saidWhenLastIn = false, false, nil, 0
}
