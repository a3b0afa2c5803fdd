package integration

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/node"
	"maille/node/config"
	"maille/node/subtitles/segment/segmenttest"
	document "maille/node/transcripts/transcript"
	"maille/proto/livekit"
)

// speechServer is a mock speech and chat server. It transcribes its nth utterance as "NAME n".
type speechServer struct {
	name string

	mu       sync.Mutex // guards all below
	delay    time.Duration
	failing  bool
	heard    []time.Duration // the length of each utterance
	language string          // of the last one
	chats    []string
	text     func(audio time.Duration) string // replaces "NAME n"
}

func speechURL(name string) string { return "http://speech-" + name + "/v1" }

func (c *Cluster) startSpeechServer(name, region string) *speechServer {
	ln, err := c.Net.Host("speech-"+name, region, fmt.Sprint("10.3.0.", c.hosts.Add(1))).Listen("tcp", ":80")
	check(c.t, err)
	s := &speechServer{name: name}
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: s}}
	server.Start()
	c.t.Cleanup(func() {
		server.CloseClientConnections() // a killed node leaves its requests unfinished
		server.Close()
	})
	return s
}

func (s *speechServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/api/asr-streaming" {
		streamWords(w, r)
		return
	}
	s.mu.Lock()
	delay, failing := s.delay, s.failing
	s.mu.Unlock()
	_, audio, _ := r.FormFile("file")
	chat, _ := io.ReadAll(r.Body)
	time.Sleep(delay)

	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case failing:
		w.WriteHeader(http.StatusServiceUnavailable)
	case audio != nil:
		const bytesPerSecond = 32000
		s.heard, s.language = append(s.heard, time.Duration(audio.Size)*time.Second/bytesPerSecond), r.FormValue("language")
		text := fmt.Sprint(s.name, " ", len(s.heard))
		if s.text != nil {
			text = s.text(s.heard[len(s.heard)-1])
		}
		fmt.Fprintf(w, `{"text":%q}`, text)
	default:
		if !strings.Contains(string(chat), `"enum"`) { // a closed question
			s.chats = append(s.chats, string(chat))
		}
		fmt.Fprintf(w, `{"choices":[{"message":{"content":%q}}]}`,
			`{"summary":"The budget was discussed","text":"The budget","answer":"topic"}`)
	}
}

// streamWords speaks Kyutai's MessagePack protocol. It hears one sentence immediately, and another word at the end.
func streamWords(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer conn.CloseNow()
	send := func(message string) { _ = conn.Write(r.Context(), websocket.MessageBinary, []byte(message)) }
	const word = "\x82\xa4type\xa4Word\xa4text"
	send(word + "\xa6Hello.")
	for {
		_, message, err := conn.Read(r.Context())
		if err != nil {
			return
		}
		if strings.Contains(string(message), "Marker") {
			send(word + "\xa3Bye")
			send(string(message))
		}
	}
}

func (s *speechServer) behave(delay time.Duration, failing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay, s.failing = delay, failing
}

func (s *speechServer) hear(text func(time.Duration) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text = text
}

func (s *speechServer) received() (heard []time.Duration, language string, chats []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.heard), s.language, slices.Clone(s.chats)
}

// speechCluster is a cluster with the speech server "main" and a backend that receives the transcript events.
type speechCluster struct {
	*Cluster
	server *speechServer
	hooks  *receiver
}

func startSpeechCluster(t *testing.T, seed uint64, change func(*config.Config), names ...string) *speechCluster {
	c := start(t, seed, 10*time.Millisecond, func(o *node.Options) {
		cfg := &o.Config
		o.SkipComposition = true
		cfg.Transcribe.URL, cfg.Transcribe.Minutes.URL = speechURL("main"), speechURL("main")
		cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}, Events: []string{"transcript_ready", "minutes_ready", "minutes_failed"}}
		if change != nil {
			change(cfg)
		}
	}, names...)
	c.Single = true
	c.Net.Resolution(5 * time.Millisecond) // fewer distinct instants cost less CPU time
	return &speechCluster{c, c.startSpeechServer("main", "paris"), c.startReceiver(t, func(*livekit.WebhookEvent) int { return http.StatusOK })}
}

func subtitleDispatch(room, metadata string) *livekit.CreateAgentDispatchRequest {
	return &livekit.CreateAgentDispatchRequest{Room: room, AgentName: "multi-user-transcriber", Metadata: metadata}
}

// transcribe dispatches the built-in agent to the room "standup", and returns the dispatch's ID.
func (c *speechCluster) transcribe(node, metadata string) string {
	c.t.Helper()
	d := new(livekit.AgentDispatch)
	c.adminOf(node, "standup").do("AgentDispatchService/CreateDispatch", subtitleDispatch("standup", metadata), d)
	time.Sleep(time.Second / 2)
	return d.Id
}

func (c *speechCluster) stopTranscribing(node, dispatch string) {
	c.t.Helper()
	request := &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: dispatch}
	c.adminOf(node, "standup").do("AgentDispatchService/DeleteDispatch", request, new(livekit.AgentDispatch))
}

// nextEvent waits for a webhook that it has not returned before.
func (c *speechCluster) nextEvent(name string) (info *livekit.EgressInfo) {
	c.t.Helper()
	c.waitFor(10*time.Minute, name, func() bool {
		c.hooks.mu.Lock()
		defer c.hooks.mu.Unlock()
		i := slices.IndexFunc(c.hooks.accepted, func(e *livekit.WebhookEvent) bool { return e.Event == name })
		if i >= 0 {
			info = c.hooks.accepted[i].EgressInfo
			c.hooks.accepted = slices.Delete(c.hooks.accepted, i, i+1)
		}
		return i >= 0
	})
	return info
}

func (c *speechCluster) file(info *livekit.EgressInfo, extension string) []byte {
	c.t.Helper()
	i := slices.IndexFunc(info.FileResults, func(f *livekit.FileInfo) bool { return filepath.Ext(f.Filename) == extension })
	if i < 0 {
		c.t.Fatalf("no %s file in %v", extension, info)
	}
	data, err := os.ReadFile(info.FileResults[i].Location)
	check(c.t, err)
	return data
}

func (c *speechCluster) nextTranscript() *document.Document {
	c.t.Helper()
	doc, err := document.Parse(c.file(c.nextEvent("transcript_ready"), ".json"))
	check(c.t, err)
	return doc
}

// stores reports whether any file of a node contains text.
func (c *speechCluster) stores(node, text string) (found bool) {
	_ = filepath.WalkDir(c.Nodes[node].options.Config.DataDir, func(path string, _ os.DirEntry, _ error) error {
		data, _ := os.ReadFile(path) // fails for directories
		found = found || strings.Contains(string(data), text)
		return nil
	})
	return found
}

func (c *speechCluster) problemKinds(node string) (kinds []string) {
	for _, p := range c.Status(node).Problems {
		kinds = append(kinds, p.Kind)
	}
	return kinds
}

func spokenLines(doc *document.Document) (lines []string) {
	for _, s := range doc.Segments {
		if s.Missing {
			s.Text = "gap"
		}
		lines = append(lines, s.Name+": "+s.Text)
	}
	return lines
}

// talker is a client with a microphone that sends nothing between sentences, as with DTX.
type talker struct {
	*Client
	microphone *client.Published
	track      *webrtc.TrackLocalStaticRTP
	packet     rtp.Packet
	entry      string
}

func newTalker(p *Client, encryption livekit.Encryption_Type) *talker {
	t := p.c.t
	track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "microphone", "media")
	check(t, err)
	microphone, err := p.PublishEncodings(t.Context(), []*webrtc.TrackLocalStaticRTP{track}, &livekit.AddTrackRequest{
		Cid: track.ID(), Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE, Encryption: encryption,
	})
	check(t, err)
	k := &talker{Client: p, microphone: microphone, track: track, packet: rtp.Packet{Header: rtp.Header{Version: 2, SequenceNumber: 65500}}}
	k.breathe()
	return k
}

func (c *speechCluster) talker(entry, identity string) *talker {
	k := newTalker(c.joinMigratable(entry, identity), livekit.Encryption_NONE)
	k.entry = entry
	return k
}

func (k *talker) resumeVia(entry string) {
	k.Client, k.entry = k.c.resumeVia(entry, k.Client), entry
	tracks, err := k.Continue(k.c.t.Context(), []*client.Published{k.microphone})
	check(k.c.t, err)
	k.microphone = tracks[0]
	k.breathe()
}

// breathe sends half a second of Opus silence, because a track is only published once its packets arrive.
func (k *talker) breathe() { k.sendAudio(slices.Repeat([][]byte{{0xf8, 0xff, 0xfe}}, 25), 127) }

func (k *talker) talk(d time.Duration) { k.sendAudio(segmenttest.Speech(d), 20) }

// say talks for a second, and pauses until a prompt server has answered.
func (k *talker) say() {
	k.talk(time.Second)
	k.breathe()
	time.Sleep(time.Second / 2)
}

func (k *talker) sendAudio(payloads [][]byte, level uint8) {
	for _, k.packet.Payload = range payloads {
		k.packet.SequenceNumber++
		k.packet.Timestamp = uint32(time.Now().UnixMilli() / 20 * 960)
		check(k.c.t, k.microphone.SetPacketLevel(&k.packet, level, true))
		_ = k.track.WriteRTP(&k.packet) // its node may have failed
		time.Sleep(20 * time.Millisecond)
	}
}

// subtitles returns what the client has received, and checks that both of LiveKit's formats agree.
func (p *Client) subtitles() (lines []string) {
	p.c.t.Helper()
	var streamed []string
	open := make(map[string]string)
	for _, d := range p.Data() {
		switch v := d.Value.(type) {
		case *livekit.DataPacket_Transcription:
			lines = append(lines, v.Transcription.TranscribedParticipantIdentity+": "+v.Transcription.Segments[0].Text)
		case *livekit.DataPacket_StreamHeader:
			if v.StreamHeader.Topic == "lk.transcription" {
				open[v.StreamHeader.StreamId] = d.ParticipantIdentity + ": "
			}
		case *livekit.DataPacket_StreamChunk:
			open[v.StreamChunk.StreamId] += string(v.StreamChunk.Content)
		case *livekit.DataPacket_StreamTrailer:
			streamed = append(streamed, open[v.StreamTrailer.StreamId])
		}
	}
	wantLines(p.c.t, "text streams", streamed, lines...)
	return lines
}

func (p *Client) awaitNotice(state string) {
	p.c.t.Helper()
	p.Wait("the notice "+state, func() bool {
		var last struct{ State string }
		for _, d := range p.Data() {
			if d.GetUser().GetTopic() == "maille.transcription" && d.ParticipantIdentity == "" {
				check(p.c.t, json.Unmarshal(d.GetUser().Payload, &last))
			}
		}
		return last.State == state
	})
}

func wantLines(t testing.TB, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}
