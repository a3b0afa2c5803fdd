package delivery

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// testRoom connects a Log, a Backlog and clients as a Hub does.
type testRoom struct {
	t         *testing.T
	log       *Log
	backlog   *Backlog
	clients   []*testClient
	sequences map[string]uint32
	// inflation is added to the size of each chunk, so that tests reach the limits without moving that many bytes.
	inflation int
}

func newTestRoom(t *testing.T, budget *Budget) *testRoom {
	return &testRoom{t: t, log: NewLog(1), backlog: NewBacklog(budget, func() {}), sequences: make(map[string]uint32)}
}

// send releases a packet. Senders whose names start with "hidden" share the node's label.
func (r *testRoom) send(sender string, p *livekit.DataPacket) {
	r.sequences[sender]++
	p.ParticipantIdentity = sender
	packet, _ := proto.Marshal(p)
	d := &roompb.Data{Packet: packet, SenderSid: sender, Sequence: r.sequences[sender], Labeled: sender[0] == 'h'}
	r.log.Number(d, start)
	for _, e := range r.log.Add(d, start) {
		if p.GetStreamChunk() != nil || p.GetEncryptedPacket() != nil {
			e.size += r.inflation
			r.log.bytes += r.inflation
		}
		r.backlog.Add(e)
		for _, c := range r.clients {
			c.Push(e, false)
		}
	}
}

func message(size int) *livekit.DataPacket {
	return &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: make([]byte, size)}}}
}

func encrypted(size int) *livekit.DataPacket {
	e := &livekit.EncryptedPacket{EncryptedValue: make([]byte, size)}
	return &livekit.DataPacket{Value: &livekit.DataPacket_EncryptedPacket{EncryptedPacket: e}}
}

func header(id string) *livekit.DataPacket {
	h := &livekit.DataStream_Header{StreamId: id}
	return &livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: h}}
}

func chunk(id string, index int) *livekit.DataPacket {
	c := &livekit.DataStream_Chunk{StreamId: id, ChunkIndex: uint64(index)}
	return &livekit.DataPacket{Value: &livekit.DataPacket_StreamChunk{StreamChunk: c}}
}

func trailer(id string) *livekit.DataPacket {
	t := &livekit.DataStream_Trailer{StreamId: id}
	return &livekit.DataPacket{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: t}}
}

// testClient behaves like an SDK that verifies nothing about a stream. It takes as many packets as it has credit.
type testClient struct {
	*Reader
	credit            int
	labels, sequences map[string]uint32 // the last number, by label and by sender
	received          []*Entry
	open, complete    map[string]int  // chunks, by stream ID
	aborted, warned   map[string]bool // by stream ID, and by sender
}

func (r *testRoom) join(credit int, raisesAbort bool) *testClient {
	c := &testClient{
		credit: credit, labels: make(map[string]uint32), sequences: make(map[string]uint32), open: make(map[string]int),
		complete: make(map[string]int), aborted: make(map[string]bool), warned: make(map[string]bool),
	}
	c.Reader = r.backlog.NewReader(func(e *Entry, _ bool) bool {
		if c.credit == 0 {
			return false
		}
		c.credit--
		c.receive(r.t, e)
		return true
	})
	c.RaisesAbort, r.clients = raisesAbort, append(r.clients, c)
	return c
}

func (c *testClient) read(packets int) {
	c.credit = packets
	c.Drain()
}

func (c *testClient) receive(t *testing.T, e *Entry) {
	if !e.marker {
		label, number := Label(e.Data)
		if number <= c.labels[label] || e.Sequence <= c.sequences[e.SenderSid] {
			t.Fatalf("packet %d of %s is out of order", e.Sequence, e.SenderSid)
		}
		c.labels[label], c.sequences[e.SenderSid], c.received = number, e.Sequence, append(c.received, e)
	}
	p := new(livekit.DataPacket)
	_ = proto.Unmarshal(e.Packet, p)
	switch v := p.Value.(type) {
	case *livekit.DataPacket_StreamHeader:
		c.open[v.StreamHeader.StreamId] = 0
	case *livekit.DataPacket_StreamChunk:
		if _, ok := c.open[v.StreamChunk.StreamId]; ok {
			c.open[v.StreamChunk.StreamId]++
		}
	case *livekit.DataPacket_StreamTrailer:
		id := v.StreamTrailer.StreamId
		if chunks, ok := c.open[id]; ok && v.StreamTrailer.Reason != "" && c.RaisesAbort {
			c.aborted[id] = true
		} else if ok {
			c.complete[id] = chunks
		}
		delete(c.open, id)
	case *livekit.DataPacket_User:
		var loss map[string]string
		if v.User.GetTopic() == livekit.DataLossTopic && json.Unmarshal(v.User.Payload, &loss) == nil {
			c.warned[loss["identity"]] = true
		}
	}
}

func (c *testClient) countFrom(sender string) (n int) {
	for _, e := range c.received {
		if e.SenderSid == sender {
			n++
		}
	}
	return n
}

// Senders write files, floods and chat in random order, for readers that are fast, slow, paused and stalled.
//
//   - Each sender's packets, and those of each label, arrive in order and at most once.
//   - A reader that keeps up loses nothing, and no reader loses the chat of a light sender.
//   - A stream is complete, or aborted, or its sender is reported. None is truncated.
//   - A reader's position never passes a packet that it receives later.
//   - The room stays within its limit, counts each packet once, and returns all memory to the budget.
func TestBacklogInvariants(t *testing.T) {
	var aborted, overflowed uint64
	for seed := range uint64(12) {
		random, budget := rand.New(rand.NewPCG(seed, 0)), new(Budget)
		room := newTestRoom(t, budget)
		room.inflation = 1 << (14 + seed%5)
		fast := room.join(-1, true)
		slow := []*testClient{room.join(0, true), room.join(0, true), room.join(0, false), room.join(0, seed%2 == 0)}
		chunks, owners, open := make(map[string]int), make(map[string]string), []string(nil)
		positions := make(map[*testClient]Cursor)
		read := func(c *testClient, packets int) {
			before := len(c.received)
			c.read(packets)
			for _, e := range c.received[before:] {
				if e.Number <= positions[c][e.Origin] {
					t.Fatalf("seed %d: the position had passed packet %d", seed, e.Number)
				}
			}
			positions[c] = c.Position(room.log.Position())
		}
		for step := range 4000 {
			sender := []string{"ann", "bob", "hidden1", "hidden2"}[random.IntN(4)]
			switch n, i := random.IntN(100), random.IntN(max(1, len(open))); {
			case n < 2 || len(open) == 0:
				id := fmt.Sprint(step)
				owners[id], open = sender, append(open, id)
				room.send(sender, header(id))
			case n < 4:
				room.send(owners[open[i]], trailer(open[i]))
				open = slices.Delete(open, i, i+1)
			case n < 5:
				room.send("cleo", message(50))
			case n < 6:
				slow[2].Paused = !slow[2].Paused
			case n < 14:
				read(slow[random.IntN(3)], random.IntN(12))
			case n < 30:
				room.send("eve", encrypted(random.IntN(2)*chunkSize))
			default:
				room.send(owners[open[i]], chunk(open[i], chunks[open[i]]))
				chunks[open[i]]++
			}
			if room.backlog.bytes > roomBacklogSize || step%500 == 0 && room.backlog.bytes != heldBytes(room.backlog) {
				t.Fatalf("seed %d: %d bytes are counted, and %d held", seed, room.backlog.bytes,
					heldBytes(room.backlog))
			}
		}
		for _, id := range open {
			room.send(owners[id], trailer(id))
		}
		if len(fast.complete) != len(owners) || len(fast.warned) > 0 || uint64(len(fast.received)) != room.log.serial {
			t.Errorf("seed %d: the fast reader has lost packets", seed)
		}
		for _, c := range slow {
			c.Paused = false
			read(c, -1)
			for id, sender := range owners {
				got, complete := c.complete[id]
				_, hangs := c.open[id]
				silent := !complete && !c.aborted[id] && !c.warned[sender]
				if complete && got != chunks[id] || silent || hangs && c.RaisesAbort {
					t.Fatalf("seed %d: stream %s has %d of %d chunks; open: %v", seed, id, got, chunks[id], hangs)
				}
			}
			lost := func(sender string) bool { return c.countFrom(sender) < fast.countFrom(sender) }
			if lost("cleo") || lost("eve") && !c.warned["eve"] {
				t.Errorf("seed %d: chat was lost, or a flood was dropped silently", seed)
			}
		}
		aborted, overflowed = aborted+room.backlog.Aborted.Load(), overflowed+room.backlog.Overflowed.Load()
		room.backlog.Tick(start.Add(2*retention), func(string) bool { return false })
		if budget.bytes.Load()+budget.large.Load() != 0 || len(room.backlog.behind)+room.backlog.streams.bytes != 0 {
			t.Errorf("seed %d: %d bytes remain", seed, budget.bytes.Load())
		}
	}
	if aborted == 0 || overflowed == 0 {
		t.Errorf("the limit was not tested: %d stream packets and %d messages were dropped", aborted, overflowed)
	}
}

func heldBytes(b *Backlog) (bytes int) {
	held := make(map[*Entry]bool)
	for e := range b.History() {
		held[e] = true
	}
	for _, r := range b.behind {
		for _, q := range r.queues {
			for i := range q.entries.Len() {
				held[*q.entries.At(i)] = true
			}
		}
	}
	for e := range held {
		bytes += e.cost()
	}
	return bytes
}

func (r *testRoom) sendFile(sender, id string, chunks int) {
	r.send(sender, header(id))
	for i := range chunks {
		r.send(sender, chunk(id, i))
	}
	r.send(sender, trailer(id))
}

// A conversation keeps its order, and waits for no bulk sender.
func TestChatOvertakesFloods(t *testing.T) {
	room := newTestRoom(t, new(Budget))
	c := room.join(0, true)
	for i := range 2000 {
		room.send(fmt.Sprint("flooder", i%20), message(500))
	}
	want := []string{"cleo", "dan", "dan", "cleo"}
	for _, sender := range want {
		room.send(sender, message(50))
	}
	c.read(len(want) + 20)
	for i, e := range c.received[:len(want)] {
		if e.SenderSid != want[i] {
			t.Errorf("packet %d is from %s", i, e.SenderSid)
		}
	}
	if c.countFrom("flooder7") != 1 {
		t.Error("the flooders did not take turns")
	}
}

func TestReaderPacketLimit(t *testing.T) {
	room := newTestRoom(t, new(Budget))
	c := room.join(0, true)
	room.send("cleo", message(1))
	for range readerPacketLimit {
		room.send("eve", message(1))
	}
	if c.read(-1); len(c.received) != 1 || !c.warned["eve"] {
		t.Errorf("%d packets arrived; reported: %v", len(c.received), c.warned)
	}
}

// Rooms with stalled readers yield to one that needs less than an equal share of the node's budget.
func TestRoomsShareTheBudget(t *testing.T) {
	budget := new(Budget)
	var rooms []*testRoom
	for i := range 13 {
		room := newTestRoom(t, budget)
		room.inflation, rooms = 1<<18, append(rooms, room)
		room.join(0, true)
		for _, id := range []string{"a", "b"}[:2-i/12] {
			room.sendFile("ann", id, 60) // 15 MiB
		}
		for _, room := range rooms {
			room.backlog.Tick(start, func(string) bool { return true })
		}
		if used := budget.bytes.Load(); used > nodeBacklogSize {
			t.Fatalf("%d rooms use %d bytes", len(rooms), used)
		}
	}
	last := rooms[12].clients[0]
	if last.read(-1); last.complete["a"] != 60 {
		t.Errorf("the last room's file was aborted")
	}
	for _, room := range rooms {
		room.backlog.Close()
	}
	if budget.bytes.Load() != 0 || budget.large.Load() != 0 {
		t.Errorf("%d bytes remain", budget.bytes.Load())
	}
}

// A gap in the sender's sequence aborts a stream, unless a later chunk shows that it has lost nothing.
func TestLossBeforeTheNodeAbortsAStream(t *testing.T) {
	for name, tt := range map[string]struct {
		afterGap    []*livekit.DataPacket
		wantAborted bool
	}{
		"a chunk in the middle": {[]*livekit.DataPacket{chunk("a", 2), trailer("a")}, true},
		"perhaps the last":      {[]*livekit.DataPacket{trailer("a")}, true},
		"another message":       {[]*livekit.DataPacket{chunk("a", 1), trailer("a")}, false},
	} {
		room := newTestRoom(t, new(Budget))
		c := room.join(-1, true)
		room.send("ann", header("a"))
		room.send("ann", chunk("a", 0))
		room.sequences["ann"]++
		for _, p := range tt.afterGap {
			room.send("ann", p)
		}
		if c.aborted["a"] != tt.wantAborted || len(c.open) > 0 {
			t.Errorf("%s: aborted: %v, open: %v", name, c.aborted, c.open)
		}
	}
}

// A client moves here when even the end of its stream has expired.
func TestExpiredStreamIsInterrupted(t *testing.T) {
	room, later := newTestRoom(t, new(Budget)), start.Add(retention+time.Second)
	session := room.log.Join("bob", start)
	room.sendFile("ann", "a", 3)
	room.backlog.Tick(later, room.log.Knows)
	for last, want := range map[uint32]int{2: 1, 4: 1, 5: 0} {
		receipts := Receipts{Last: map[string]uint32{"ann": last}, At: later}
		if got := room.backlog.Interrupted(session, receipts); len(got) != want {
			t.Errorf("after packet %d, %d streams are interrupted", last, len(got))
		}
	}
	if got := room.backlog.Interrupted(session, Receipts{At: later}); len(got) > 0 {
		t.Error("a stream is aborted although nothing is known about the client")
	}
}

// A node cannot abort an encrypted stream. Its header, last chunk and trailer arrive, so that the SDK notices the gap.
func TestEncryptedStreamKeepsItsEnds(t *testing.T) {
	room := newTestRoom(t, new(Budget))
	room.inflation = 1 << 18
	c := room.join(0, true)
	room.send("eve", encrypted(100))
	const chunks = 130
	for range chunks {
		room.send("eve", encrypted(15_000))
	}
	room.send("eve", encrypted(100))
	c.read(-1)
	var got []uint32
	for _, e := range c.received {
		got = append(got, e.Sequence)
	}
	if n := len(got); n < 3 || n > chunks || got[0] != 1 || got[n-2] != chunks+1 || !c.warned["eve"] {
		t.Errorf("packets %v arrived; reported: %v", got, c.warned)
	}
}
