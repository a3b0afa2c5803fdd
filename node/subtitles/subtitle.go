package subtitles

import (
	"strings"
	"time"

	"maille/node/subtitles/agreement"
	"maille/proto/livekit"
)

// subtitle is a final piece of text. It is never revised, because La Suite Meet keeps the first version of each ID.
type subtitle struct{ id, identity, track, text, language string }

// packets encodes a subtitle in both of LiveKit's formats. livekit-client raises TranscriptionReceived for exactly one of
// them: for the text stream from client protocol 3, and for the Transcription packet before that.
func (s subtitle) packets(now time.Time) []*livekit.DataPacket {
	return []*livekit.DataPacket{
		{Value: &livekit.DataPacket_Transcription{Transcription: &livekit.Transcription{
			TranscribedParticipantIdentity: s.identity, TrackId: s.track,
			Segments: []*livekit.TranscriptionSegment{{Id: s.id, Text: s.text, Final: true, Language: s.language}},
		}}},
		{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
			StreamId: s.id, Timestamp: now.UnixMilli(), Topic: "lk.transcription", MimeType: "text/plain",
			Attributes:    map[string]string{"lk.segment_id": s.id, "lk.transcribed_track_id": s.track, "lk.transcription_final": "true"},
			ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{Generated: true}},
		}}},
		{Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: s.id, Content: []byte(s.text)}}},
		{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: s.id}}},
	}
}

// phraseInterval is how long the words from a streaming server are collected into one subtitle.
const phraseInterval = time.Second

// phrases divides the growing text of an utterance into subtitles. A retry does not repeat them.
type phrases struct {
	agreement.Text
	count int       // sent so far
	since time.Time // when the first unsent word arrived
}

// collect takes a streaming server's text so far, and returns the words to send now, or "".
func (p *phrases) collect(text string, now time.Time) string {
	if !p.Adds(text) {
		return ""
	}
	if p.since.IsZero() {
		p.since = now
	}
	if now.Sub(p.since) < phraseInterval && strings.TrimRight(text, ".?!") == text {
		return ""
	}
	p.since = time.Time{}
	return p.Commit(text)
}
