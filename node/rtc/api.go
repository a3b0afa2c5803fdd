package rtc

import (
	"errors"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/audio"
	"maille/relay/track"
)

// Role is the direction in which media flows through a Peer.
type Role uint8

const (
	// Uplink is the LiveKit publisher connection: the client offers and sends media, and the node answers.
	Uplink Role = iota
	// Downlink is the subscriber connection: the node offers and sends media and data.
	Downlink
	// Duplex is the single connection that newer clients use. Both sides send media. The client makes all offers,
	// including those for the sections in which it receives.
	Duplex
)

func (r Role) String() string { return [...]string{"publisher", "subscriber", "single"}[r] }

// receives and sends report the direction of media from the node's point of view.
func (r Role) receives() bool { return r != Downlink }
func (r Role) sends() bool    { return r != Uplink }

type State uint8

const (
	// Connecting means that no packet from the client has been authenticated yet.
	Connecting State = iota
	// Connected means that ICE and DTLS are established and media can flow.
	Connected
	// Disconnected means that nothing has arrived for icelite.DisconnectedTimeout. The client may still recover.
	Disconnected
	// Failed means that the transport is lost. Only an ICE restart can restore it.
	Failed
	Closed
)

func (s State) String() string {
	return [...]string{"connecting", "connected", "disconnected", "failed", "closed"}[s]
}

// Channel is one of the data channels of the LiveKit protocol.
type Channel uint8

const (
	// Reliable is the "_reliable" channel: ordered, with guaranteed delivery.
	Reliable Channel = iota
	// Lossy is the "_lossy" channel: unordered, without retransmissions.
	Lossy
	// DataTrack is the "_data_track" channel: raw data track packets, without retransmissions.
	DataTrack
	numChannels
	// Custom is any channel with another label. Its messages are raw bytes, and it only carries them from the client.
	Custom = numChannels
)

func (c Channel) String() string {
	return [...]string{"_reliable", "_lossy", "_data_track", "custom"}[c]
}

// Handler receives a Peer's events. Its methods are called in order, from one goroutine, with no lock held. They may
// call any method of the Peer except Close, which waits for the handler. The last call is State(Closed).
type Handler interface {
	// Candidate delivers a candidate to trickle, as RTCIceCandidateInit JSON. The candidate is also in the description
	// that was sent before it.
	Candidate(initJSON string, final bool)
	// Offer delivers an offer to send to the client. Pass the answer to SetAnswer with the same id.
	Offer(sdp string, id uint32)
	// Sections asks the client of a Duplex for a new offer with this many additional receive sections. Both counts may
	// be zero, and always are for an Uplink (see Options.OffersOnRequest).
	Sections(audio, video uint32)
	// State reports a state change. why is set for Failed, and for Closed unless the caller closed the peer.
	State(s State, why error)
	// Published reports a track whose m-line has been negotiated. Its first packet may not have arrived yet.
	Published(Published)
	// Unpublished reports a track that no longer has an m-line, or has no codec that the node supports. The relay track
	// is closed, unless it belongs to a backup codec.
	Unpublished(id relay.TrackID)
	// Demand reports which layers of a published track have subscribers (dynacast). For a backup codec, id is the ID of
	// its relay track, not the track's SID. Increases are reported immediately; relay/track decides when to report
	// decreases.
	Demand(id relay.TrackID, want relay.LayerSet)
	// Stream reports whether a subscribed video is paused for lack of bandwidth, or because the node is overloaded.
	Stream(sid relay.TrackID, held bool)
	// Data delivers a message from the client; the handler owns the bytes. A slow handler applies backpressure to the
	// client's channel. Data track packets bypass the event queue: they are delivered from their channel's own
	// goroutine, and the last one may arrive after State(Closed).
	Data(ch Channel, payload []byte)
}

// Expect is a pending AddTrack request: it announces a track that will appear in one of the client's next offers.
type Expect struct {
	Sid relay.TrackID
	// Cid is the client's own ID for the track, usually the MediaStreamTrack ID in its msid. CodecCids are other IDs
	// that the track may use (AddTrackRequest.simulcast_codecs.cid).
	Cid       string
	CodecCids []string
	Kind      relay.Kind
	Mime      string // requested codec ("video/VP8"); if empty, the first supported codec of the m-line
	// Into is set if the track is a backup codec (see Peer.BackupCodec). A section is matched to the backup codec only
	// if the section negotiated Mime.
	Into *BackupCodec
	// Stereo and NoDTX control the Opus parameters in the answer.
	Stereo, NoDTX bool
	// Streams are the simulcast streams of a track that was previously published to another node; see Stream.
	Streams []Stream
}

type Published struct {
	Sid       relay.TrackID
	Cid       string // from Expect
	SdpCid    string // the track ID in the offer; differs from Cid in browsers that rewrite IDs
	Mid       string
	Mime      string // "video/VP8", "audio/opus"
	Encodings int    // simulcast encodings that the offer declares, 1 without simulcast
	Track     *track.Track
}

type Down struct {
	Sid relay.TrackID
	// Stream is the stream ID in the msid: "PA_x|TR_y" or "PA_x|camera". The track ID in the msid is Sid.
	Stream string
	Mime   string
	// Refused, if not nil, is called when the client does not accept Mime. The section is kept for Peer.Recode.
	Refused func()
	// Accepted, if not nil, is called when the client accepts Mime. descriptor reports whether the section negotiated
	// the dependency descriptor header extension.
	Accepted func(descriptor bool)
	// Undecodable, if not nil, is called when the client's feedback shows that it receives a video codec but cannot
	// decode it; see package decoding. The video continues.
	Undecodable func(mime string)
	// Trailer is appended to frames that the node generates for an encrypted track, so that clients can recognize them.
	Trailer []byte
	// Declared is the publisher's declared bitrate up to each spatial layer, in payload bytes per second, or 0 for a
	// layer without one. It is empty if the publisher does not list its layers.
	Declared []float64
	// Loudest selects among the client's audio subscriptions, which all share it. If it is nil, every packet of the
	// requested layers is forwarded.
	Loudest *audio.Ranking

	// The one-byte fields are grouped to save memory, because each subscription keeps a copy of this struct.

	Kind relay.Kind
	// MaxSpatial and MaxTemporal limit the layers; see Subscriber.Select. For audio, MaxTemporal is audio.Loud or
	// audio.Silent.
	MaxSpatial, MaxTemporal uint8
	Paused                  bool // start paused; see Subscriber.Pause
	// Muted lets the track wait longer for its negotiation in a large meeting, until Peer.Unmuted is called.
	Muted bool
	Turn  Turn
	// Stereo marks the audio as stereo in the node's offers. On a Duplex the client makes the offers instead.
	Stereo bool
	// Simulcast is set if the publisher has declared one encoding for each spatial layer.
	Simulcast bool
	// CutTrailer strips LiveKit's packet trailers, which the client would otherwise decode as part of the frame.
	CutTrailer bool
	Class      allocate.Class // priority under limited bandwidth; see Subscriber.Rank
	Keep       bool           // see allocate.Track.Keep
	shared     bool           // a stream of SharedAudio
}

// Sentinel errors that callers can match with errors.Is. All other errors are informational.
var (
	ErrClosed = errors.New("rtc: closed")
	// ErrLimit means that the client exceeded a documented limit.
	ErrLimit = sdp.ErrLimit
	// ErrRefused means that the SDP or candidate is well-formed but not acceptable.
	ErrRefused = sdp.ErrRefused
	ErrRole    = errors.New("rtc: wrong role")
	ErrCodec   = errors.New("rtc: codec not supported by the client")
	// ErrCongested means that a reliable message was not accepted. It can be retried after the call from OnWritable.
	ErrCongested = errors.New("rtc: the reliable data channel is congested")
	// ErrBusy means that a new client waited too long for other clients to finish connecting.
	ErrBusy = errors.New("rtc: too many clients are connecting to this node; retry in a few seconds")
	ErrLost = errors.New("rtc: transport lost")
)

// refuse wraps ErrRefused and limit wraps ErrLimit, each with a reason.
var refuse, limit = sdp.Refuse, sdp.Limit
