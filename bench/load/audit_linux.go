package load

import (
	"time"

	"maille/bench/load/ledger"
	"maille/bench/load/receive"
	"maille/bench/load/result"
	"maille/bench/load/script"
)

// auditInterval is how often the rooms follow their scripts: tiles change, chat is sent, and video is sampled.
const auditInterval = 100 * time.Millisecond

// localRoom is a room together with the participants that this process simulates in it. Except for room, its fields are
// guarded by collector.mu.
type localRoom struct {
	*room
	participants map[int]*participant // by member
	audited      time.Duration
}

// audit must be called right after the sockets have been read, with collector.mu held.
func (r *localRoom) audit(now time.Time) {
	at := now.Sub(r.start)
	for _, m := range r.script.Messages(r.audited, at) {
		if author := r.participants[m.Author]; author != nil {
			select {
			case author.outbox <- m.ID:
			default: // see outboxLimit
			}
		}
	}
	r.audited = max(r.audited, at)
	r.ledger.Audit(at)
}

// Heard implements ledger.Receiver. Like the other two methods, it is called with collector.mu held.
func (p *participant) Heard(member int, slot int64) bool {
	return p.receiver.stats.Heard(p.room.tracks[member].microphone, uint16(slot))
}

// Playing implements ledger.Receiver.
func (p *participant) Playing(v script.Video) (out ledger.Playback) {
	sizes, track := p.run.plan.frameSizes(), p.room.trackOf(v)
	out.Frames, out.Transit = p.receiver.stats.Frames(track)
	layer, playing := p.receiver.stats.Playing(track, p.run.collector.readAt.UnixNano())
	if playing && int(layer) < len(sizes) {
		out.Height = sizes[layer][1]
	}
	return out
}

// auditSpeech takes a speech packet, with collector.mu held.
func (p *participant) auditSpeech(packet receive.Packet) {
	speaker, scripted := p.room.speakers[packet.Stamp.Track]
	if !scripted {
		return
	}
	at := time.Duration(packet.At - p.room.start.UnixNano())
	p.room.ledger.Hear(p.account, speaker, at, time.Duration(packet.At)-packet.Stamp.Sent)
	if p.room.ledger.StartsTurn(speaker, packet.Stamp.Base, at) && p.plays(speaker, packet.SSRC) {
		p.room.ledger.HearSlot(p.account, speaker, packet.Stamp.Base, at)
	}
}

// Lists implements ledger.Receiver.
func (p *participant) Lists(member int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connected.Load() && p.roster[member] != 0
}

// auditRosters counts the participants that each one lists. It runs once, at the end of the measurement, because in a
// crowd it delays the collector.
func (h *collector) auditRosters(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.rooms {
		r.ledger.AuditRosters(now.Sub(r.start))
	}
}

// closeAccounts adds what should have arrived to out, and each participant's longest gaps. finish must have been
// called.
func (h *collector) closeAccounts(out *result.Result, regions []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var rooms []*result.Delivery
	for _, r := range h.rooms {
		r.ledger.Audit(h.readAt.Sub(r.start))
		rooms = append(rooms, r.ledger.Delivery(r.name, regions))
		for _, p := range r.participants {
			// The ledger knows what never arrived, and the receiver knows what arrived late.
			audio, video, hasAudio, hasVideo := p.account.Gaps()
			late := p.receiver.gaps
			if hasAudio || late.hasAudio {
				out.SoundGaps.Add(max(audio, late.audio))
			}
			if hasVideo || late.hasVideo {
				out.PictureGaps.Add(max(video, late.video))
			}
		}
	}
	out.Lines.Merge(h.lines)
	out.Delivery = new(result.Delivery)
	out.Delivery.Merge(rooms...)
}
