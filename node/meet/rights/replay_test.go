package rights

import (
	"testing"
	"time"

	"maille/node/room/disclosure"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

func TestChatPeriods(t *testing.T) {
	const (
		minute  = 60_000
		left    = livekit.DisconnectReason_CLIENT_INITIATED
		dropped = livekit.DisconnectReason_CONNECTION_TIMEOUT
	)
	m := new(meetpb.Meeting)
	undone := func(ms ...int64) *meetpb.Decision { return &meetpb.Decision{MadeMs: 99 * minute, EarlierMs: ms} }
	var manyLocks []int64
	for i := range int64(historyLimit) {
		manyLocks = append(manyLocks, 50*minute+i)
	}
	for _, tt := range []struct {
		name     string
		controls Controls
		removal  *meetpb.Decision
		reason   livekit.DisconnectReason
		awayMs   int64
		tab      string
		want     string // before the first session, during it, in the absence, and after the return
	}{
		{"reload", Controls{Meeting: m}, nil, left, minute, "a", "-yyy"},
		{"slow reload", Controls{Meeting: m}, nil, left, 3 * minute, "a", "-y-y"},
		{"departure", Controls{Meeting: m}, nil, left, minute, "b", "-y-y"},
		{"departure from an application's room", Controls{}, nil, left, minute, "a", "-y-y"},
		{"outage", Controls{}, nil, dropped, 15 * minute, "a", "-yyy"},
		{"long outage", Controls{Meeting: m}, nil, dropped, 16 * minute, "a", "-y-y"},
		{"lock in the absence", Controls{Meeting: m, Lock: undone(10*minute + 9)}, nil, dropped, minute, "a", "-y-y"},
		{"lock before and after", Controls{Meeting: m, Lock: undone(9, 50*minute)}, nil, left, minute, "a", "-yyy"},
		{"forgotten lock", Controls{Meeting: m, Lock: undone(manyLocks...)}, nil, left, minute, "a", "-y-y"},
		{"removal in the absence", Controls{Meeting: m}, undone(10*minute + 9), dropped, minute, "a", "-y-y"},
		{"removal before the node knew", Controls{Meeting: m}, undone(2 * minute), dropped, minute, "a", "---y"},
		{"removal by a backend", Controls{}, nil, livekit.DisconnectReason_PARTICIPANT_REMOVED, minute, "a", "-y-y"},
		{"shared", Controls{Meeting: m, Chat: &meetpb.Decision{On: true, MadeMs: 1}}, nil, left, minute, "b", "yyyy"},
		{"earlier meeting", Controls{Meeting: m, FinishedMs: 10*minute + 9}, nil, left, minute, "a", "---y"},
	} {
		back, got := 10*minute+tt.awayMs, ""
		periods := tt.controls.ChatPeriods(Standing{Removal: tt.removal}, []*meetpb.Stay{
			{Identity: tt.tab, JoinedMs: back, LeftMs: Connected},
			{Identity: "a", JoinedMs: minute, LeftMs: 10 * minute, Reason: int32(tt.reason)},
		})
		for _, ms := range []int64{minute - 1, 5 * minute, 10*minute + 1, back} {
			message := disclosure.Item{Kind: disclosure.Message, Made: time.UnixMilli(ms)}
			readable := disclosure.Allows(disclosure.Recipient{Admitted: periods}, message)
			got += map[bool]string{true: "y", false: "-"}[readable]
		}
		if got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
