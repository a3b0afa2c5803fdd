package integration

import (
	"bytes"
	"compress/flate"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/node/auth"
	"maille/proto/livekit"
)

// messageFixture holds the participants who exchange messages, and the messages that each should receive.
type messageFixture struct {
	t       testing.TB
	clients map[string]*Client
	sent    map[string]uint32
	want    map[string][]*livekit.DataPacket
}

// newMessageFixture joins ann and a transcription agent in paris, and bob, cam and a client with the metrics permission
// in lyon.
func newMessageFixture(c *Cluster) *messageFixture {
	c.t.Helper()
	k := &messageFixture{t: c.t, clients: make(map[string]*Client), sent: make(map[string]uint32), want: make(map[string][]*livekit.DataPacket)}
	grant := func() *auth.Grants { return &auth.Grants{RoomJoin: true, Room: "standup"} }
	watcher := grant()
	watcher.CanSubscribeMetrics = new(true)
	for _, p := range []struct {
		node   string
		claims *auth.Claims
	}{
		{"paris", &auth.Claims{Identity: "ann", Video: grant()}},
		{"lyon", &auth.Claims{Identity: "bob", Video: grant()}},
		{"lyon", &auth.Claims{Identity: "cam", Video: grant()}},
		{"paris", &auth.Claims{Identity: "scribe", Kind: "agent", Video: grant()}},
		{"lyon", &auth.Claims{Identity: "watcher", Video: watcher}},
	} {
		cl := c.JoinAs(p.node, p.claims)
		cl.OpenData()
		k.clients[p.claims.Identity] = cl
	}
	for _, cl := range k.clients {
		cl.Wait("the others", func() bool { return len(cl.Participants()) == len(k.clients)-1 })
	}
	return k
}

// send sends a packet and expects it at the given recipients, or at all other participants if none are given.
func (k *messageFixture) send(from string, p *livekit.DataPacket, to ...string) {
	k.t.Helper()
	check(k.t, k.clients[from].SendPacket(true, p))
	k.sent[from]++
	want := proto.Clone(p).(*livekit.DataPacket)
	sid := k.clients[from].Join().Participant.Sid
	want.ParticipantIdentity, want.ParticipantSid, want.Sequence = from, sid, k.sent[from]
	if p.ParticipantIdentity != "" {
		want.ParticipantIdentity = p.ParticipantIdentity // only agents may set the identity
	}
	if u := want.GetUser(); u != nil {
		u.ParticipantIdentity, u.ParticipantSid = from, sid
	}
	for who := range k.clients {
		if who != from && (slices.Contains(to, who) || len(to) == 0 && who != from) {
			k.want[who] = append(k.want[who], want)
		}
	}
}

// sendDropped sends a packet that must not be delivered to anyone.
func (k *messageFixture) sendDropped(from string, p *livekit.DataPacket) {
	k.t.Helper()
	check(k.t, k.clients[from].SendPacket(true, p))
	k.sent[from]++
}

// check compares the packets that each participant got from each sender with the expected ones.
func (k *messageFixture) check() {
	k.t.Helper()
	for who, cl := range k.clients {
		cl.Wait("messages", func() bool { return len(cl.Data()) >= len(k.want[who]) })
	}
	time.Sleep(time.Second)
	by := func(list []*livekit.DataPacket) map[string][]*livekit.DataPacket {
		out := make(map[string][]*livekit.DataPacket)
		for _, p := range list {
			out[p.ParticipantSid] = append(out[p.ParticipantSid], p)
		}
		return out
	}
	for who, cl := range k.clients {
		if diff := cmp.Diff(by(k.want[who]), by(cl.Data()), protocmp.Transform()); diff != "" {
			k.t.Errorf("%s (-want +got):\n%s", who, diff)
		}
	}
}

func textHeader(id, topic string, attributes map[string]string, length int) *livekit.DataPacket {
	return &livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
		StreamId: id, Timestamp: 1700000000000, Topic: topic, MimeType: "text/plain", TotalLength: new(uint64(length)), Attributes: attributes,
		ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: &livekit.DataStream_TextHeader{OperationType: livekit.DataStream_CREATE}},
	}}}
}

func streamChunk(id string, i int, content []byte) *livekit.DataPacket {
	return &livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: id, ChunkIndex: uint64(i), Content: content}}}
}

func streamTrailer(id string) *livekit.DataPacket {
	return &livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: id}}}
}

// stream returns the packets of a data stream: header, chunks of 15,000 bytes, trailer.
func stream(header *livekit.DataPacket, content []byte, to ...string) []*livekit.DataPacket {
	id := header.GetStreamHeader().StreamId
	out := []*livekit.DataPacket{header}
	i := 0
	for part := range slices.Chunk(content, 15_000) {
		out = append(out, streamChunk(id, i, part))
		i++
	}
	out = append(out, streamTrailer(id))
	for _, p := range out {
		p.DestinationIdentities = to
	}
	return out
}

// Chat messages, RPC calls of both versions, text and byte streams, subtitles and encrypted
// packets reach their recipients unchanged and in order.
func TestEveryMessageArrivesAsItWasSent(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(51, 20*time.Millisecond, "paris", "lyon")
		k := newMessageFixture(c)

		user := func(topic, payload string, to ...string) *livekit.DataPacket {
			u := &livekit.UserPacket{Payload: []byte(payload)}
			if topic != "" {
				u.Topic = &topic
			}
			return &livekit.DataPacket{DestinationIdentities: to, Value: &livekit.DataPacket_User{User: u}}
		}
		// Send chat messages in both formats: as a text stream and as the legacy packet that older clients read.
		for _, who := range []string{"ann", "bob"} {
			for _, p := range stream(textHeader("chat-"+who, "lk.chat", nil, 5), []byte("héllo")) {
				k.send(who, p)
			}
			k.send(who, user("lk-chat-topic", `{"id":"1","timestamp":1700000000000,"message":"héllo","ignoreLegacy":true}`))
			k.send(who, &livekit.DataPacket{Value: &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "1", Timestamp: 1700000000000, Message: "héllo"}}})
		}
		k.send("ann", user("", `{"type":"reaction","data":"👍"}`))
		k.send("bob", user("", `{"type":"lowerHand"}`, "ann"), "ann")

		// Send a file to one recipient, an inline note and a compressed stream.
		file := bytes.Repeat([]byte("maille "), 20_000) // 140 kB
		header := &livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
			StreamId: "file", Topic: "files", MimeType: "application/pdf", TotalLength: new(uint64(len(file))), Attributes: map[string]string{"a": "b"},
			ContentHeader: &livekit.DataStream_Header_ByteHeader{ByteHeader: &livekit.DataStream_ByteHeader{Name: "notes.pdf"}},
		}}}
		for _, p := range stream(header, file, "bob") {
			k.send("ann", p, "bob")
		}
		inline := textHeader("inline", "notes", nil, 5)
		inline.GetStreamHeader().InlineContent = []byte("short")
		k.send("ann", inline)
		var small bytes.Buffer
		w, _ := flate.NewWriter(&small, flate.BestCompression)
		w.Write(file)
		w.Close()
		packed := textHeader("packed", "notes", nil, len(file))
		packed.GetStreamHeader().Compression = livekit.DataStream_DEFLATE_RAW
		for _, p := range stream(packed, small.Bytes(), "bob", "cam") {
			k.send("ann", p, "bob", "cam")
		}

		// Send RPCs as packets and as streams. Only the caller and the callee see them.
		k.send("ann", &livekit.DataPacket{DestinationIdentities: []string{"bob"}, Value: &livekit.DataPacket_RpcRequest{RpcRequest: &livekit.RpcRequest{
			Id: "r1", Method: "greet", Payload: "{}", ResponseTimeoutMs: 10000, Version: 1,
		}}}, "bob")
		k.send("bob", &livekit.DataPacket{DestinationIdentities: []string{"ann"}, Value: &livekit.DataPacket_RpcAck{RpcAck: &livekit.RpcAck{RequestId: "r1"}}}, "ann")
		k.send("bob", &livekit.DataPacket{DestinationIdentities: []string{"ann"}, Value: &livekit.DataPacket_RpcResponse{RpcResponse: &livekit.RpcResponse{
			RequestId: "r1", Value: &livekit.RpcResponse_Error{Error: &livekit.RpcError{Code: 1500, Message: "no", Data: "d"}},
		}}}, "ann")
		call := textHeader("call", "lk.rpc_request", map[string]string{
			"lk.rpc_request_id": "r2", "lk.rpc_request_method": "greet", "lk.rpc_request_response_timeout_ms": "10000", "lk.rpc_request_version": "2",
		}, 2)
		for _, p := range stream(call, []byte("{}"), "cam") {
			k.send("ann", p, "cam")
		}
		for _, p := range stream(textHeader("answer", "lk.rpc_response", map[string]string{"lk.rpc_request_id": "r2"}, 2), []byte("ok"), "ann") {
			k.send("cam", p, "ann")
		}

		// Only agents may send subtitles for other participants. Only clients with permission get
		// metrics.
		words := &livekit.DataPacket_Transcription{Transcription: &livekit.Transcription{
			TranscribedParticipantIdentity: "ann", TrackId: "TR_1", Segments: []*livekit.TranscriptionSegment{{Id: "1", Text: "bonjour", Final: true}},
		}}
		k.send("scribe", &livekit.DataPacket{Value: words})
		k.sendDropped("ann", &livekit.DataPacket{Value: words})
		k.sendDropped("ann", &livekit.DataPacket{Value: &livekit.DataPacket_Speaker{Speaker: &livekit.ActiveSpeakerUpdate{}}})
		k.send("ann", &livekit.DataPacket{Value: &livekit.DataPacket_Metrics{Metrics: &livekit.MetricsBatch{TimestampMs: 5}}}, "watcher")
		k.sendDropped("ann", &livekit.DataPacket{DestinationIdentities: []string{"nobody"}, Value: words})

		k.send("ann", &livekit.DataPacket{Value: &livekit.DataPacket_SipDtmf{SipDtmf: &livekit.SipDTMF{Code: 5, Digit: "5"}}})
		k.send("cam", &livekit.DataPacket{DestinationIdentities: []string{"ann", "bob"}, Value: &livekit.DataPacket_EncryptedPacket{
			EncryptedPacket: &livekit.EncryptedPacket{EncryptionType: livekit.Encryption_GCM, Iv: []byte("123456789012"), KeyIndex: 3, EncryptedValue: []byte{0, 255, 1}},
		}}, "ann", "bob")
		k.check()
	})
}

// A packet that a client resends after a resume is delivered only once.
func TestResentMessagesArriveOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 52, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		ann.OpenData()
		for _, seq := range []uint32{1, 2, 3, 2, 3, 4} {
			b, err := proto.Marshal(&livekit.DataPacket{Sequence: seq, DestinationIdentities: []string{"bob"}, Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: []byte{byte(seq)}}}})
			check(t, err)
			check(t, ann.SendRaw("_reliable", b))
		}
		bob.Wait("data", func() bool { return len(bob.Data()) >= 4 })
		time.Sleep(time.Second)
		var got []uint32
		for _, p := range bob.Data() {
			got = append(got, p.Sequence)
		}
		if !slices.Equal(got, []uint32{1, 2, 3, 4}) {
			t.Errorf("bob got %v", got)
		}
	})
}
