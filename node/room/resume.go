package room

import (
	"context"
	"slices"

	"maille/node/quality/connevent"
	"maille/node/room/clientview"
	"maille/node/room/liveness"
	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// resume resumes a participant's session on a new socket, or tells the client to rejoin.
func (s *Session) resume(ctx context.Context, c signal.Conn) error {
	var p *Participant
	if s.room.call(func() { p = s.room.Sessions.resume(s.join, c) }); p == nil {
		p = s.takeOver(ctx, c)
	}
	if p != nil {
		return s.read(ctx, p, c)
	}
	var t *roompb.Tombstone
	if _ = s.room.call(func() { t = s.room.Sessions.expulsion(s.join) }); t != nil {
		refuseExpelled(c, t)
	} else {
		refuse(c, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	return nil
}

// resume attaches a new socket to a participant and resends the state it may have missed. It returns nil if the
// participant is not on this node.
func (ss *Sessions) resume(j *signal.Join, c signal.Conn) *Participant {
	p := ss.room.local[j.Identity]
	if p == nil || p.session.State == liveness.Moved || !p.session.ClosedAt.IsZero() {
		return nil
	}
	if p.single() != j.SinglePC || j.ParticipantSid != "" && j.ParticipantSid != p.info.Sid {
		return nil
	}
	ss.log.Info("participant resumed", "identity", p.identity, "sid", p.info.Sid, "reason", j.ReconnectReason)
	if p.conn != nil {
		p.conn.Close(signal.CloseSessionEnded, "resumed on another socket")
	}
	p.pub.SignallingLost()
	p.Do(func() { p.heldOffer = nil }) // the client sends a new one
	p.conn, p.join = c, j
	p.session.Resumed(ss.env.Now())
	p.observation.publish(connevent.Resumed, j.ReconnectReason.String(), nil)
	if p.simulation.interrupted(beforeMessages) {
		return p
	}
	_ = ss.room.faults.guard(p, func() {
		reclaimed := p.reclaim()
		p.resendState()
		if reclaimed {
			p.enforce(p.history.Changes)
		}
		if j.SyncState != nil {
			p.handleSyncState(j.SyncState)
		}
		p.restart()
	})
	p.simulation.interrupted(afterMessages)
	return p
}

// restart sends an ICE restart offer. In single peer connection mode the client sends the offer instead. After too many
// restarts, a client that is not receiving media must rejoin.
func (p *Participant) restart() {
	if p.single() {
		p.negotiate()
		return
	}
	if a := p.takeover; a != nil && !a.synced && !a.offered {
		return // the client would reject an offer that lacks its m-lines
	}
	p.Do(func() {
		if err := p.sub.Restart(); err != nil {
			p.room.log.Debug("failed to create ICE restart offer", "identity", p.identity, "err", err)
			p.room.post(func() {
				if !p.session.Connected {
					p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
				}
			})
		}
	})
}

// resendState sends a resumed client the full state, in the order that the SDKs require.
func (p *Participant) resendState() {
	if p.takeover != nil && !p.room.updates.resumed[p] {
		p.list.choose()
	}
	p.room.updates.resumed[p], p.resumedAt = true, p.room.env.Now()
	p.Tell(&livekit.ReconnectResponse{
		IceServers: p.simulation.iceServers(), ClientConfiguration: p.simulation.configuration(),
		ServerInfo: p.serverInfo(), LastMessageSeq: p.data.LastSequence(),
	})
	p.publisher.RestoreMutes()
	if s := p.join.Claims.Session; s != nil && s.Sid == p.info.Sid {
		p.list.listing.Resumed(s.Listed, p.room.env.Now())
		p.room.data.Expect(p.list.listing.Unknown())
	}
	p.list.sendRoster()
	if p.quirks.Has(quirks.DropsUnlisted) {
		p.sendUpdates(p.room.participantView.Expected(p.list.viewer()))
	}
	p.list.setListing(p.room.participantView.Listed())
	p.Tell(&livekit.RoomUpdate{Room: p.room.info()})
	p.token.refresh()
	p.sendMediaState()
	p.publisher.Resumed()
	p.publisher.RenewRequests()
	p.data.Resumed()
	p.dataRequestsUnsure = p.quirks.Has(quirks.LosesDataRequests)
}

// recoverDataRequests makes a client with quirks.LosesDataRequests repeat the requests that the node never got. It
// waits until the resume is over: the application may be subscribing to the tracks that it has just learned of, and
// that fails at the moment when one is renamed.
func (p *Participant) recoverDataRequests() {
	if !p.dataRequestsUnsure || p.conn == nil || p.room.env.Now().Sub(p.resumedAt) < quirks.ResumeSettleTime {
		return
	}
	p.dataRequestsUnsure = false
	view, viewer := p.room.participantView, p.list.viewer()
	_, here := view.Everything(p.info, viewer)
	others := slices.DeleteFunc(append(here, view.Expected(viewer)...), func(u clientview.Update) bool {
		return u.Identity() == p.identity
	})
	renamed, original := clientview.WithDataTrackAliases(others, p.data.Alias)
	p.sendUpdates(renamed)
	p.sendUpdates(original)
}

func (p *Participant) sendMediaState() {
	p.subscriber.Resumed()
	p.sendSpeakers()
}

// handleSyncState applies a resumed client's state. If the client lists a track that this node does not know, it must
// rejoin.
func (p *Participant) handleSyncState(s *livekit.SyncState) {
	if p.takeover != nil {
		p.rebuild(s)
		return
	}
	for _, t := range s.GetPublishTracks() {
		if sid := t.GetTrack().GetSid(); !slices.Contains(p.publisher.Sids(), sid) {
			p.room.log.Info("client resumed with an unknown track", "identity", p.identity, "track", sid)
			p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
			return
		}
	}
	p.restore(s)
	p.subscriber.Update()
}

func (p *Participant) restore(s *livekit.SyncState) {
	p.subscriber.Choose(s.GetSubscription())
	if s.GetSharedAudio() {
		p.subscriber.ShareAudio(true)
	}
	p.restoreSubscriptions()
	p.subscriber.Set(&livekit.UpdateTrackSettings{TrackSids: s.GetTrackSidsDisabled(), Disabled: true})
	p.data.Replay(s.GetDatachannelReceiveStates())
	if a := p.takeover; a != nil {
		p.data.Republish(s.GetPublishDataTracks(), a.dataTracks) // finishTakeover announces them
	} else if changed := p.data.Republish(s.GetPublishDataTracks(), nil); changed {
		p.Changed()
	}
	p.data.Choose(s.GetDataSubscription())
}

func (p *Participant) askToResume(reason livekit.DisconnectReason) {
	if !p.quirks.Has(quirks.RejoinsOnLeave) {
		p.Tell(leaveRequest(reason, livekit.LeaveRequest_RESUME))
	}
	if p.conn != nil {
		p.closeSocket(signal.CloseInterrupted, reason.String())
		p.pub.SignallingLost()
		p.data.SignallingLost()
	}
	p.session.Lost(p.room.env.Now())
}

// saveRejoinState saves the state that the participants of an unreachable node need in order to resume on another node,
// which may never have served the room. A node that crashes cannot save this state itself.
func (ss *Sessions) saveRejoinState(node string) {
	if ss.env.Linked(node) {
		return
	}
	for _, m := range ss.roster.Members() {
		if m.Node == node {
			ss.env.Left(ss.room.name, m.Info)
		}
	}
}

// socketLost handles a closed socket. The participant stays in the room so that the client can resume.
func (p *Participant) socketLost(c signal.Conn) {
	if p.conn == c {
		p.conn = nil
		p.room.env.Left(p.room.name, p.info)
		p.pub.SignallingLost()
		p.data.SignallingLost()
		p.session.Lost(p.room.env.Now())
	}
}
