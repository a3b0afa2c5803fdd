package subtitles

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/node/subtitles/segment/segmenttest"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Browsers publish RED. A session that falls behind loses the newest packets, and still gets the time of the others.
func TestMicrophoneReadsREDUpToItsLimit(t *testing.T) {
	const sampleRate, frame = 16000, 20 * time.Millisecond
	source := track.New("TR_1", relay.Audio, "audio/red")
	m := attachMicrophone(newSpeaker("ann", sampleRate), source, sampleRate, NewMetrics().droppedPackets)
	for i, payload := range segmenttest.Speech(8 * time.Second) {
		p := relay.NewPacket()
		p.Seq, p.Timestamp, p.PayloadType, p.Arrived = uint16(i), uint32(i*960), codec.REDPayloadType, int64(i+1)*int64(frame)
		p.Payload = append(append(p.Buffer()[:0], 111), payload...)
		source.Push(p)
	}
	source.Close()
	chunks, ended := m.read(epoch.Add(time.Minute), int64(time.Minute))
	var length time.Duration
	for _, c := range chunks {
		length += time.Duration(len(c.PCM)) * time.Second / sampleRate
	}
	if !ended || (length-maxQueuedPackets*frame).Abs() > 2*frame || chunks[0].Start.Sub(epoch).Abs() > 2*frame {
		t.Errorf("ended %v with %v of audio", ended, length)
	}
}

func TestUnmutingGrantsNoNewBurst(t *testing.T) {
	const sampleRate = 16000
	speech, d := segmenttest.Speech(4*time.Second), make(debts)
	burst := func(identity string) (heard bool) {
		source := track.New("TR_1", relay.Audio, "audio/opus")
		m := attachMicrophone(newSpeaker(identity, sampleRate), source, sampleRate, NewMetrics().droppedPackets)
		for i, payload := range speech {
			p := relay.NewPacket()
			p.Seq, p.Timestamp, p.Arrived, p.Payload = uint16(i), uint32(i*960), 1, append(p.Buffer()[:0], payload...)
			source.Push(p)
		}
		source.Close()
		chunks, _ := d.read(m, epoch, 1)
		return len(chunks) > 0
	}
	got := [...]bool{burst("ann"), burst("ann"), burst("ann"), burst("ann"), burst("bob")}
	if want := [...]bool{true, true, true, false, true}; got != want {
		t.Errorf("bursts heard: %v, want %v", got, want)
	}
}
