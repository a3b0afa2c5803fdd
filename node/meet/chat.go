package meet

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"maille/node/meet/directory"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// Chat travels through the room. Each page also leaves a copy of its own messages here, for those who reload or come late.

// chatKind is shared, so that messages never reach a disk.
var chatKind = store.Kind{Name: "chat messages", Prefix: "meet/chat/", MaxEntries: 200_000, MaxBytes: 64 << 20, Life: passLife, Relay: true}

const (
	// A meeting keeps its newest chatLimit messages, up to chatSizeLimit bytes of text.
	chatLimit     = 200
	chatSizeLimit = 64 << 10
	// messageIDLimit fits a UUID, in bytes.
	messageIDLimit = 40
)

// keepMessage takes the sender's name from the room, so that only a participant who may chat can add a message.
func (s *Service) keepMessage(c *call) (any, error) {
	var q struct{ ID, Text, Follows string }
	if err := c.decode(&q); err != nil || q.ID == "" || max(len(q.ID), len(q.Follows)) > messageIDLimit {
		return nil, cmp.Or(err, invalid("a message needs an ID of at most %d bytes", messageIDLimit))
	}
	if s.restricted(c.meeting) {
		return nil, errRestricted
	}
	p, err := s.participant(c, c.pass.identity(c.meeting))
	if err != nil {
		return nil, err
	}
	if !p.Permission.GetCanPublishData() {
		return nil, errForbidden
	}
	key := roundKey(c.meeting, p.Identity+"/"+q.ID)
	if _, repeated := s.chat.Get(key); repeated {
		return nil, nil
	}
	size, rows := len(q.Text), s.messages(c.meeting)
	for i, row := range rows {
		if size += len(row.Value.Text); i+1 >= chatLimit || size > chatSizeLimit {
			s.chat.Unshare(row.ID)
		}
	}
	return nil, s.chat.Share(key, &meetpb.ChatMessage{
		Id: q.ID, Identity: p.Identity, Name: p.Name, Role: string(c.role()), Text: q.Text,
		Follows: q.Follows, SentMs: sentAt(q.ID, q.Follows, rows, s.decisions.stamp(c.controls)),
	})
}

// sentAt dates a message before any answer whose copy has overtaken it, but after the message that it follows.
func sentAt(id, follows string, rows []store.Row[*meetpb.ChatMessage], nowMs int64) int64 {
	earliest, latest := int64(0), nowMs
	for _, row := range rows {
		if m := row.Value; m.Id == follows {
			earliest = m.SentMs + 1
		} else if m.Follows == id {
			latest = min(latest, m.SentMs-1)
		}
	}
	return max(earliest, latest)
}

// messages returns the newest first.
func (s *Service) messages(m *meetpb.Meeting) []store.Row[*meetpb.ChatMessage] {
	rows := s.chat.List(roundKey(m, ""))
	slices.SortFunc(rows, func(a, b store.Row[*meetpb.ChatMessage]) int { return cmp.Compare(b.Value.SentMs, a.Value.SentMs) })
	return rows
}

// listMessages also returns proof of when the caller first entered, which the page presents again after a reload.
func (s *Service) listMessages(c *call) (any, error) {
	if err := s.limitAction(c); err != nil {
		return nil, err
	}
	proof := func(ms int64) string {
		return fmt.Sprint(ms, ".", directory.Derive(c.meeting, "entered", fmt.Sprint(roundKey(c.meeting, c.pass.Attendee), " ", ms)))
	}
	presented, now := c.r.URL.Query().Get("entered"), s.now()
	text, _, _ := strings.Cut(presented, ".")
	entered, _ := strconv.ParseInt(text, 10, 64)
	if !directory.Matches(presented, proof(entered)) || entered <= max(c.controls.FinishedMs, now.Add(-passLife).UnixMilli()) {
		entered = cmp.Or(c.pass.AdmittedMs, now.UnixMilli())
	}
	messages, open := []*meetpb.ChatMessage{}, s.chatIsOpen(c)
	for _, row := range slices.Backward(s.messages(c.meeting)) {
		if ms := row.Value.SentMs; ms > c.controls.FinishedMs && (open || ms >= entered) {
			messages = append(messages, row.Value)
		}
	}
	return map[string]any{"messages": messages, "entered": proof(entered)}, nil
}

func (s *Service) chatIsOpen(c *call) bool {
	return c.controls.InForce(s.decisions.get(c.meeting, aboutChat))
}

func (s *Service) openChat(c *call) (any, error) {
	_, on, err := c.toggle()
	if err != nil {
		return nil, err
	}
	if on && s.restricted(c.meeting) {
		return nil, errRestricted
	}
	return nil, s.decisions.keep(c.ctx, c.controls, aboutChat, on)
}

// eraseChat reports whether there were any messages.
func (s *Service) eraseChat(id string) bool {
	rows := s.chat.List(id + "/")
	for _, row := range rows {
		s.chat.Unshare(row.ID)
	}
	return len(rows) > 0
}
