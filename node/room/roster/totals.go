package roster

import "maille/proto/livekit"

// Totals counts the members of a roster. Publishers omits hidden ones, and Recorders does not.
type Totals struct{ Visible, Publishers, Recorders int }

// Totals takes constant time.
func (r *Roster) Totals() Totals { return r.totals }

func (m *Member) isRecorder() bool {
	return m.Info.GetPermission().GetRecorder() || m.Info.Kind == livekit.ParticipantInfo_EGRESS
}

func (t *Totals) add(m *Member, n int) {
	if m.isRecorder() {
		t.Recorders += n
	}
	if m.Hidden {
		return
	}
	if t.Visible += n; len(m.Info.Tracks) > 0 {
		t.Publishers += n
	}
}
