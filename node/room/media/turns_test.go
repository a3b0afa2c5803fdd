package media

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
)

func TestOnlyADeliberateTurnIsUrgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeeting(t)
		m.Open()
		want := func(sid string, turn rtc.Turn) {
			t.Helper()
			if got := m.turnOf(m.tracks.roster.Track(sid)); got != turn {
				t.Errorf("%s starts with turn %d, want %d", sid, got, turn)
			}
		}
		m.publish(microphone, true, "member")
		want("member", rtc.NoTurn)
		m.publish(microphone, false, "member")
		want("member", rtc.UrgentTurn)
		time.Sleep(turnStartTime + time.Second)
		m.publish(microphone, false, "member") // any other change of the participant
		want("member", rtc.NoTurn)

		m.joined = time.Now()
		m.publish(microphone, false, "newcomer")
		want("newcomer", rtc.BatchedTurn)
		time.Sleep(turnStartTime + time.Second)
		m.publish(microphone, false, numbered("slow-join", maxUrgentTurns+1)...)
		want("slow-join000", rtc.BatchedTurn)
	})
}

func TestFirefoxKeepsSlotsFreeForNewSpeakers(t *testing.T) {
	m := newMeeting(t)
	m.client.join.Client = &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "firefox"}
	limit := m.limit(relay.Audio)
	m.publish(microphone, true, numbered("muted", 150)...)
	m.Open()
	m.want("", limit-spareAudioSlots)
	m.publish(microphone, false, numbered("speaker", 10)...)
	m.want("speaker", 10)
	m.want("", limit-spareAudioSlots)
	m.publish(microphone, false, numbered("speaker", 100)...)
	m.want("speaker", limit)
}
