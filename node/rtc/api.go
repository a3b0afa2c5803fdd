package rtc

import (
	"errors"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/track"
)

// Role says which way media flows through a Peer.
type Role uint8

const (
	// Uplink is the protocol's publisher connection: the client offers and sends, the node answers.
	Uplink Role = iota
	// Downlink is the subscriber connection: the node offers and sends, and so with data.
	Downlink
	// Duplex is the single connection of newer clients: they offer, also sections to receive in, and both
	// send.
	Duplex
)

func (r Role) String() string { return [...]string{"publisher", "subscriber", "single"}[r] }

// receives and sends tell which way media flows, as seen by the node.
func (r Role) receives() bool { return r != Downlink }
func (r Role) sends() bool    { return r != Uplink }

type State uint8

const (
	// Connecting: nothing from the client has been authenticated yet.
	Connecting State = iota
	// Connected: ICE and DTLS are up, media flows.
	Connected
	// Disconnected: nothing came for disconnectedAfter; the client may come back.
	Disconnected
	// Failed: the transport is lost; only an ICE restart brings it back.
	Failed
	Closed
)

func (s State) String() string {
	return [...]string{"connecting", "connected", "disconnected", "failed", "closed"}[s]
}

// Channel is one of the data channels of the LiveKit protocol.
type Channel uint8

const (
	// Reliable is "_reliable": ordered, every message arrives.
	Reliable Channel = iota
	// Lossy is "_lossy": unordered, never resent.
	Lossy
	// DataTrack is "_data_track": raw data-track packets, never resent.
	DataTrack
	numChannels
)

func (c Channel) String() string { return [...]string{"_reliable", "_lossy", "_data_track"}[c] }

// Handler is called in order, from one goroutine of a Peer, with no lock held. It may call back into the
// Peer, except Close, which waits for it. The last call is State(Closed).
type Handler interface {
	// Candidate has the JSON of an RTCIceCandidateInit to trickle. The description that went before has it
	// too.
	Candidate(initJSON string, final bool)
	// Offer has an offer to send; SetAnswer takes the answer with the same id.
	Offer(sdp string, id uint32)
	// Sections asks the client of a Duplex for an offer with so many more sections to receive in, or none.
	Sections(audio, video uint32)
	// State has a new state; why is set for Failed, and for a Closed that the caller did not ask for.
	State(s State, why error)
	// Published has a track whose m-line is negotiated; no packet may have come yet.
	Published(Published)
	// Unpublished has a track without m-line, or without a codec that the node takes. The relay track is
	// closed, unless it is that of a backup codec.
	Unpublished(id relay.TrackID)
	// Demand has the layers of a published track that anyone watches (dynacast). For a backup codec id
	// is that of its relay track, not the sid. Raises come at once, reductions as relay/track decides.
	Demand(id relay.TrackID, want relay.LayerSet)
	// Stream says whether a subscribed video is held back for lack of bandwidth.
	Stream(sid relay.TrackID, held bool)
	// Data has a message of the client; the handler owns the bytes. While it is slow, the client's
	// channel is slowed down. Packets of data tracks do not wait for the rest: they come from their
	// channel's own goroutine, the last maybe after State(Closed).
	Data(ch Channel, payload []byte)
}

// Expect is a pending AddTrack: a track that the client's next offers will carry.
type Expect struct {
	Sid relay.TrackID
	// Cid is the client's own id for the track, usually the MediaStreamTrack id of its msid. CodecCids
	// are others that it may carry (AddTrackRequest.simulcast_codecs.cid).
	Cid       string
	CodecCids []string
	Kind      relay.Kind
	Mime      string // wanted codec ("video/VP8"); empty for the first of its m-line that the node takes
	// Into is for a backup codec, see Peer.BackupCodec: only a section that carries Mime is published into
	// it.
	Into *BackupCodec
	// Stereo and NoDTX shape the opus parameters of the answer.
	Stereo, NoDTX bool
	// Streams are the simulcast streams of a track that another node received before, see Stream.
	Streams []Stream
}

type Published struct {
	Sid       relay.TrackID
	Cid       string // as expected
	SdpCid    string // the track id of the offer; it differs from Cid for browsers that rewrite ids
	Mid       string
	Mime      string // "video/VP8", "audio/opus"
	Encodings int    // simulcast encodings that the offer declares, 1 without simulcast
	Track     *track.Track
}

type Down struct {
	Sid relay.TrackID
	// Stream is the msid's stream id, "PA_x|TR_y" or "PA_x|camera"; its track id is Sid.
	Stream string
	Mime   string
	// Refused is called, if not nil, when the client does not take Mime. The section stays for
	// Peer.Recode.
	Refused func()
	// Trailer ends frames that the node makes up for an encrypted track, so that clients tell them from
	// others.
	Trailer []byte
	// Declared is the bitrate that the publisher declares up to each spatial layer, in bytes of payload
	// per second, 0 where it declares nothing; empty if it does not say which layers there are.
	Declared []float64

	// The one-byte fields are together because each subscription keeps a copy of this struct.

	Kind relay.Kind
	// MaxSpatial and MaxTemporal: see Subscriber.Select. Of audio, 0 is what is among the loudest, 1
	// everything.
	MaxSpatial, MaxTemporal uint8
	Paused                  bool // start without packets, see Subscriber.Pause
	// Stereo audio is offered as such; on a single connection the client offers.
	Stereo bool
	// CutTrailer removes LiveKit's packet trailers: the client would decode them as part of the frame.
	CutTrailer bool
	Class      allocate.Class // rank while there is not enough bandwidth, see Subscriber.Rank
	Keep       bool           // never hold the video back for lack of bandwidth
}

// Errors that callers tell apart; others carry their context in their text.
var (
	ErrClosed = errors.New("rtc: closed")
	// ErrLimit: the client sent more than a documented bound.
	ErrLimit = sdp.ErrLimit
	// ErrRefused: the SDP or candidate is well-formed but not acceptable.
	ErrRefused = sdp.ErrRefused
	ErrRole    = errors.New("rtc: wrong role")
	ErrCodec   = errors.New("rtc: codec not supported by the client")
	// ErrSlowReader: the client left more than maxReliableBacklog bytes unread.
	ErrSlowReader = errors.New("rtc: reliable channel backlog over its bound")
	ErrLost       = errors.New("rtc: transport lost")
)

// Refusals with their reasons: refuse makes an ErrRefused, limit an ErrLimit.
var refuse, limit = sdp.Refuse, sdp.Limit
