package history

import (
	"fmt"
	"math"
	"slices"
)

// Invariant names a guarantee.
type Invariant string

// The invariants.
const (
	Delivery     Invariant = "delivery"     // reliable messages arrive
	Order        Invariant = "order"        // they arrive once and in order
	Privacy      Invariant = "privacy"      // nobody receives what was sent before they joined
	Acknowledged Invariant = "acknowledged" // an acknowledged API call stays in effect
	Deletion     Invariant = "deletion"     // a deleted room stays deleted, and its name is usable immediately
	Roster       Invariant = "roster"       // every roster converges
	Webhooks     Invariant = "webhooks"     // webhooks converge to the truth
	Unique       Invariant = "unique"       // a PIN or an identity has one holder
	Voters       Invariant = "voters"       // a clean stop does not lower fault tolerance
	Snapshot     Invariant = "snapshot"     // a snapshot is complete
	Recovery     Invariant = "recovery"     // clients reconnect
	Playback     Invariant = "playback"     // soon after the last fault, every subscribed track plays
	Overload     Invariant = "overload"     // overload ends no session, stops no audio, and causes few moves
	Fallback     Invariant = "fallback"     // clients leave a node whose media they cannot reach
	Connected    Invariant = "connected"    // participants who could be connected are, within a bound
	Diagnosis    Invariant = "diagnosis"    // the status names the fault, and blames nothing healthy
	Sessions     Invariant = "history"      // ended sessions are in the session history
	Admission    Invariant = "admission"    // exactly those enter whom the host has admitted and not removed
	Lock         Invariant = "lock"         // those who were present at a lock can return, and those who had left cannot
	Controls     Invariant = "controls"     // what a host starts lasts until it is stopped, or the host is told
	Notice       Invariant = "notice"       // participants and visitors know of a recording
	Files        Invariant = "files"        // every stored file is listed, and every listed file is stored
	Attendance   Invariant = "attendance"   // every participant is on the attendance list
	Audience     Invariant = "audience"     // the audience of a webinar publishes nothing
	ChatHistory  Invariant = "chat history" // every node returns the messages that were accepted
	Groups       Invariant = "groups"       // everyone is in the room to which the host has sent them
	Companions   Invariant = "companions"   // a companion stays one, and has no room's media until they accept
	Names        Invariant = "names"        // a new name lasts, and the attendance list has the names that were used
	Ballots      Invariant = "ballots"      // an acknowledged ballot counts once, unless its vote is cancelled
	Line         Invariant = "line"         // a call to a SIP line reaches the one node that reports it as registered
	Closing      Invariant = "closing"      // an empty room closes on time
	Process      Invariant = "process"      // nodes do not panic or hang
)

// The invariants that package readback checks.
const (
	Preserved   Invariant = "preserved"   // whatever was stored of a recording is in a listed file
	Timeline    Invariant = "timeline"    // it is there once, at its right time
	Replacement Invariant = "replacement" // no file is replaced by one that holds less
	Cleanup     Invariant = "cleanup"     // no chunks or markers are left
	Result      Invariant = "result"      // a recording ends, and its files have the listed size and duration
	Gaps        Invariant = "gaps"        // the result says where media is missing
	Playable    Invariant = "playable"    // a file is well-formed, and has at most one video track
	ChatFiles   Invariant = "chat files"  // a file of the chat lasts as long as its meeting, and no longer
	Transcripts Invariant = "transcript"  // every stored word is in an announced file, at its right time
)

// Violation is a broken guarantee.
type Violation struct {
	Invariant Invariant
	Detail    string
}

func (v Violation) String() string { return string(v.Invariant) + ": " + v.Detail }

// Report is the result of a check.
type Report struct {
	Violations []Violation
	Counts     Counts
}

const (
	// Forever is later than the end of any run.
	Forever Time = math.MaxInt32
	// MaxSkew is how wrong the clock of a Skewed node can be in a meeting of the meeting service.
	MaxSkew = 20 * Second
	// transitTime is the longest that a message takes from a client to a second node on a healthy network.
	transitTime = Second / 4
	// relinkTime is how long after a fault a node may still lack its links and its copies of other nodes' records.
	relinkTime = 6 * Second
)

type checker struct {
	Report
	events map[Kind][]Event
}

func newChecker(events []Event) *checker {
	c := &checker{Report{Counts: make(Counts)}, make(map[Kind][]Event)}
	for _, e := range events {
		c.events[e.Kind] = append(c.events[e.Kind], e)
	}
	return c
}

// Check checks a history, whose events are in the order in which they happened.
func Check(events []Event) Report {
	c := newChecker(events)
	c.countActivity()
	c.checkProcesses()
	c.checkRecovery()
	c.checkCalls()
	c.checkDeletions()
	c.checkRosters()
	c.checkMedia()
	c.checkOverload()
	c.checkFallback()
	c.checkDegradations()
	c.checkMessages()
	c.checkWebhooks()
	c.checkSessionHistory()
	c.checkService()
	c.checkStore()
	c.checkVoters()
	return c.Report
}

func (c *checker) violated(i Invariant, format string, args ...any) {
	c.Violations = append(c.Violations, Violation{i, fmt.Sprintf(format, args...)})
}

// These follow the invariant in the names of Counts.
const exemptLabel, checkedLabel = ": exempt, ", ": checked"

// applies counts one case of an invariant, and reports whether it must hold. exemption is empty if so.
func (c *checker) applies(i Invariant, exemption string) bool {
	if exemption != "" {
		c.Counts[string(i)+exemptLabel+exemption]++
		return false
	}
	c.checked(i)
	return true
}

func (c *checker) checked(i Invariant) { c.Counts[string(i)+checkedLabel]++ }

func (c *checker) has(k Kind, match func(Event) bool) bool {
	return slices.ContainsFunc(c.events[k], match)
}

// first returns the first matching event. If there is none, the result's At is Forever.
func (c *checker) first(k Kind, match func(Event) bool) Event {
	if i := slices.IndexFunc(c.events[k], match); i >= 0 {
		return c.events[k][i]
	}
	return Event{At: Forever}
}

func ofSession(sid string) func(Event) bool { return func(e Event) bool { return e.Sid == sid } }
func ofPage(page string) func(Event) bool   { return func(e Event) bool { return e.Page == page } }

// disrupts reports whether a fault keeps a node from communicating at some point between from and to.
func (e Event) disrupts(from, to Time) bool {
	return (e.Name == Down || e.Name == Stopping || e.Name == Unreachable) && e.At <= to && from <= e.Until+relinkTime
}

func (c *checker) disrupted(from, to Time) bool {
	return c.has(Fault, func(f Event) bool { return f.disrupts(from, to) })
}

// doubleFault reports whether, between from and to, a node lost its memory during another disruption. State that is held
// by two nodes does not survive that.
func (c *checker) doubleFault(from, to Time) bool {
	return c.has(Fault, func(a Event) bool {
		return (a.Name == Down || a.Name == Stopping) && a.At >= from-relinkTime && a.At <= to && c.has(Fault, func(b Event) bool {
			return (b.Node != a.Node || b.Name == Unreachable) && b.disrupts(a.At, a.At+relinkTime) &&
				(b.Name == Unreachable || b.At >= a.At-relinkTime)
		})
	})
}

func (c *checker) countActivity() {
	for _, f := range c.events[Fault] {
		c.Counts["faults: "+f.Reason]++
	}
	for _, call := range c.events[Call] {
		if call.Error == "" {
			c.Counts["calls: acknowledged"]++
		} else {
			c.Counts["calls: failed"]++
		}
	}
	nodes := make(map[string]string) // by sid
	for _, j := range c.events[Joined] {
		nodes[j.Sid] = j.Node
		c.Counts["sessions: joined"]++
	}
	for _, r := range c.events[Resumed] {
		if nodes[r.Sid] == r.Node {
			c.Counts["sessions: resumed in place"]++
		} else {
			c.Counts["sessions: taken over"]++
		}
		nodes[r.Sid] = r.Node
	}
}
