package integration

import (
	"bytes"
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/proto/livekit"
)

const fileChunkSize = 15_000

// sendFile sends a stream without a length, which the receiver cannot verify. The node throttles it to 1 MiB/s.
func (p *Client) sendFile(chunks int) {
	p.c.t.Helper()
	send := func(packet *livekit.DataPacket) { check(p.c.t, p.SendPacket(true, packet)) }
	header := &livekit.DataStream_Header{StreamId: "file"}
	send(&livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: header}})
	for i := range chunks {
		chunk := &livekit.DataStream_Chunk{StreamId: "file", ChunkIndex: uint64(i), Content: fileChunk(i)}
		send(&livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{StreamChunk: chunk}})
	}
	trailer := &livekit.DataStream_Trailer{StreamId: "file"}
	send(&livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: trailer}})
}

func fileChunk(i int) []byte { return bytes.Repeat([]byte{byte(i)}, fileChunkSize) }

// fileReader receives one file, and chat messages that contain the time at which they were sent.
type fileReader struct {
	*Client
	reliable client.ReliableData

	mu       sync.Mutex // guards the fields below
	chunks   int
	corrupt  bool
	endedAt  time.Time
	reason   string
	messages int
	latency  time.Duration // the worst of the messages
}

func (r *fileReader) options() client.Options {
	return client.Options{SDK: livekit.ClientInfo_RUST, Reliable: &r.reliable, OnData: r.receive}
}

func (r *fileReader) receive(p *livekit.DataPacket) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch chunk := p.GetStreamChunk(); {
	case p.GetUser() != nil:
		r.messages++
		r.latency = max(r.latency, time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(p.GetUser().Payload)))))
	case !r.endedAt.IsZero():
	case chunk != nil:
		r.corrupt = r.corrupt || chunk.ChunkIndex != uint64(r.chunks) ||
			!bytes.Equal(chunk.Content, fileChunk(r.chunks))
		r.chunks++
	case p.GetStreamTrailer() != nil:
		r.endedAt, r.reason = time.Now(), p.GetStreamTrailer().Reason
	}
}

func (r *fileReader) ended() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.endedAt.IsZero()
}

func (r *fileReader) wantFile(t *testing.T, chunks int, by time.Time) {
	t.Helper()
	r.Stays()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.chunks != chunks || r.corrupt || r.reason != "" || r.endedAt.IsZero() || r.endedAt.After(by) {
		t.Errorf("%s has %d of %d chunks, %v late; corrupt: %v, reason: %q",
			r.Join().Participant.Identity, r.chunks, chunks, r.endedAt.Sub(by), r.corrupt, r.reason)
	}
}

func (r *fileReader) wantChat(t *testing.T, messages int, latency time.Duration) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	who := r.Join().Participant.Identity
	t.Logf("%s: the slowest chat message took %v", who, r.latency)
	if r.messages != messages || r.latency > latency {
		t.Errorf("%s has %d of %d messages, one after %v", who, r.messages, messages, r.latency)
	}
}

// joinReader joins a participant from a region, which can have its own path to the node.
func (c *Cluster) joinReader(region, entry, identity string) *fileReader {
	r := new(fileReader)
	o := r.options()
	o.Token = c.Token(defaultClaims(identity, "standup"))
	r.Client = c.join(region, entry, "?region="+c.Nodes[entry].Region, o)
	return r
}

// chatUntil sends a message every 250 ms until done returns true, for at most a minute. It returns their number.
func (p *Client) chatUntil(done func() bool) (messages int) {
	for ; !done() && messages < 240; messages++ {
		p.SendData(true, binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixNano())))
		time.Sleep(250 * time.Millisecond)
	}
	time.Sleep(time.Second)
	return messages
}

// slowLine carries 2 Mbit/s and queues up to 200 ms.
var slowLine = sim.Path{Delay: 10 * time.Millisecond, Rate: 2e6, Queue: 50_000}

// A file reaches each reader at that reader's pace. The slow one keeps its session, its audio and the others' chat.
func TestFileToASlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const chunks = 220 // 3.3 MB
		c := Start(t, 451, 20*time.Millisecond, "paris", "lyon")
		c.Net.Path("village", "lyon", slowLine)
		ann, cleo := c.Join("paris", "standup", "ann"), c.Join("paris", "standup", "cleo")
		fast, slow := c.joinReader("lyon", "lyon", "fast"), c.joinReader("village", "lyon", "slow")
		ann.OpenData()
		audio := cleo.PublishAudio(20)
		cleo.OpenData()
		slow.WaitPackets(audio.Info.Sid, 10)
		time.Sleep(5 * time.Second) // a new subscription starts with the first word, and then catches up

		started := time.Now()
		ann.sendFile(chunks)
		var audioLatency time.Duration
		messages := cleo.chatUntil(func() bool {
			audioLatency = max(audioLatency, time.Duration(slow.Track(audio.Info.Sid).LastDelay.Load()))
			return slow.ended()
		})
		fast.wantFile(t, chunks, started.Add(4*time.Second))
		slow.wantFile(t, chunks, started.Add(17*time.Second))
		fast.wantChat(t, messages, 100*time.Millisecond)
		slow.wantChat(t, messages, 300*time.Millisecond)
		t.Logf("the slow reader's file took %v, and its audio up to %v", slow.endedAt.Sub(started), audioLatency)
		if gaps := slow.Track(audio.Info.Sid).Gaps.Load(); gaps > 0 || audioLatency > 170*time.Millisecond {
			t.Errorf("the slow reader lost %d audio packets, and one took %v", gaps, audioLatency)
		}
	})
}

// Chat overtakes a file on a congested link between two nodes.
func TestFileOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const chunks = 200
		c := Start(t, 452, 20*time.Millisecond, "paris", "lyon")
		ann, cleo := c.Join("paris", "standup", "ann"), c.Join("paris", "standup", "cleo")
		bob := c.joinReader("lyon", "lyon", "bob")
		ann.OpenData()
		cleo.OpenData()
		c.Net.Path("paris", "lyon", slowLine)
		started := time.Now()
		ann.sendFile(chunks)
		messages := cleo.chatUntil(bob.ended)
		bob.wantFile(t, chunks, started.Add(16*time.Second))
		bob.wantChat(t, messages, 800*time.Millisecond)
	})
}

// A slow reader's node fails in the middle of a file. A node that has served the room completes the file. One that
// opens the room only now has just its end, and aborts it.
func TestFileAcrossAFailover(t *testing.T) {
	for _, next := range []string{"paris", "nice"} {
		synctest.Test(t, func(t *testing.T) {
			const chunks = 140
			c := Start(t, 453, 20*time.Millisecond, "paris", "lyon", "lille", "nice") // lille becomes the standby
			c.Net.Path("village", "lyon", slowLine)
			ann, bob := c.Join("paris", "standup", "ann"), c.joinReader("village", "lyon", "bob")
			ann.OpenData()
			ann.sendFile(chunks)
			time.Sleep(2500 * time.Millisecond)
			c.Kill("lyon")
			time.Sleep(2 * time.Second)

			o := bob.options()
			o.Token, o.After = bob.Token(), bob.Client.Client
			bob.Client = c.join(next, next, "", o)
			bob.Wait("the end of the file", bob.ended)
			if next == "paris" {
				bob.wantFile(t, chunks, time.Now())
			} else if bob.reason == "" || bob.corrupt {
				t.Errorf("the file ended after %d chunks without an error; corrupt: %v", bob.chunks, bob.corrupt)
			}
		})
	}
}
