package sip

import (
	"testing"

	"maille/node/room/media"
	"maille/node/sip/dsp"
	"maille/proto/livekit"
	"maille/relay"
	relayaudio "maille/relay/audio"
	"maille/relay/track"
)

// A caller with one slot hears the louder of its two tracks, although a third track fills the room's shortlist.
func TestMixSelectsAmongItsTracks(t *testing.T) {
	shortlist, own := relayaudio.NewRanking(1), relayaudio.NewRanking(1)
	var tracks []media.Recordable
	for _, sid := range []string{"loud", "medium", "soft"} {
		tr := track.New(relay.TrackID(sid), relay.Audio, "audio/opus")
		defer tr.Close()
		tr.SetClassifier(relayaudio.NewGate(shortlist.Add(sid, false), nil))
		tracks = append(tracks, media.Recordable{Track: tr, Info: &livekit.TrackInfo{Sid: sid}, Loudest: own, Layer: relayaudio.Silent})
	}
	var m mix
	defer m.close()
	speak := func(seq uint16) {
		for i, r := range tracks {
			p := relay.NewPacket()
			p.Seq, p.Arrived, p.HasLevel, p.Level = seq, 1e12+int64(seq)*int64(dsp.FrameTime), true, uint8(20+10*i)
			r.Track.Push(p)
		}
	}
	m.setTracks(tracks[1:])
	medium, soft := m.current()[tracks[1].Track], m.current()[tracks[2].Track]
	speak(1)
	speak(2)
	if medium.packets.Len() != 2 || soft.packets.Len() != 0 {
		t.Fatalf("%d and %d packets are queued, want 2 and 0", medium.packets.Len(), soft.packets.Len())
	}
	m.setTracks(tracks[2:])
	speak(3)
	if got := soft.pop(); got.Packet == nil || got.omitted != 2 {
		t.Errorf("the remaining track queued %+v, want a packet after 2 omitted ones", got)
	}
}
