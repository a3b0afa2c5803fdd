package signal

import "time"

// Limits on what one client may send, keep open or leave unread. They are not configurable:
// real clients stay far below them.
const (
	// MaxMessage limits one WebSocket message after decompression, in bytes. The largest message of
	// a real client is the sync_state of a resume, with the last offer and answer: 2.3 MB for 600
	// tracks in Chromium. With its envelope it fits into a gRPC message to the media node.
	MaxMessage = 4<<20 - 1<<10

	// largeMessageSize, in bytes, is where the node starts to compress a message and to send a
	// heartbeat ahead of it. Pongs, speaker updates and participant updates are smaller: they are
	// frequent, and would be compressed once for each recipient.
	largeMessageSize = 8 << 10

	// heartbeatInterval is the minimum time between a message and a heartbeat; see Socket.keepAlive.
	// It is a quarter of the ping timeout in the JoinResponse.
	heartbeatInterval = time.Second

	// MaxName limits room and identity, in bytes each, as LiveKit's server does.
	MaxName = 256

	// MaxMetadata limits the metadata of a participant, a room and a dispatch, in bytes each, as
	// LiveKit's server does. A room also limits the names and metadata of all its participants.
	MaxMetadata = 512 << 10

	// MaxAttributes limits all keys and values of a participant's attributes together, in
	// bytes.
	MaxAttributes = 64 << 10

	// MaxHeaderBytes is for http.Server, which reads the header before the token is checked.
	// The longest ones have a token with much metadata (auth.MaxTokenLen). What strangers can make a
	// node hold is limited by HeaderTimeout.
	MaxHeaderBytes = 1 << 20

	// HeaderTimeout is for http.Server: the time to receive the header of a request.
	HeaderTimeout = 5 * time.Second

	// RequestTimeout is for http.Server: the time to receive a request with its body. It is
	// longer than joinTimeout, because http.Server also applies it until the upgrade.
	RequestTimeout = 20 * time.Second

	// IdleTimeout is for http.Server: how long it keeps a connection without a request.
	IdleTimeout = 30 * time.Second

	// ResponseTimeout is for http.Server: the time to send a response, enough for the files of
	// the meeting page on a slow network. An open WebSocket has writeTimeout instead.
	ResponseTimeout = 2 * time.Minute

	// MaxConnections limits the connections of the client port: one for each session, and as
	// many for other requests. There is no limit for each address, because all clients behind
	// one proxy share its address.
	MaxConnections = 2 * DefaultMaxSessions

	// ConnectionRate, in bytes a second, and ConnectionBurst, in bytes, limit what the node
	// reads from one connection: more than the limits for messages, to leave space for WebSocket
	// frame headers.
	ConnectionRate  = 2 * byteRate
	ConnectionBurst = byteBurst + 1<<20

	// DefaultMaxSessions limits the open sockets of one node. An idle socket costs three
	// goroutines and a few kB.
	DefaultMaxSessions = 10000

	// maxJoinRequest limits a join_request after decompression, in bytes.
	maxJoinRequest = 1 << 20

	// maxInflation limits the size of a join_request relative to its compressed size. gzip
	// makes an SDP about ten times smaller.
	maxInflation = 64

	// maxClientField is the length in bytes to which each field of ClientInfo is cut.
	maxClientField = 256

	// A client may send messageRate messages and byteRate bytes a second, and the bursts on
	// top, counted after decompression. Above that the node reads its socket more slowly. A join to
	// a meeting of 300 participants takes about 800 messages, and a resume 4 MB.
	messageRate  = 100
	messageBurst = 1000
	byteRate     = 1 << 20
	byteBurst    = 7 << 20

	// maxQueue, in frames, and maxQueueBytes limit what waits for a slow client. A join
	// response can have 2 MB.
	maxQueue      = 1024
	maxQueueBytes = 8 << 20

	// writeTimeout is how long the write of one frame may block, in addition to the time that its
	// bytes take at minWriteRate, in bytes a second (500 kbit/s).
	writeTimeout = 5 * time.Second
	minWriteRate = 62_500

	// closeTimeout is how long the node waits for the client's close frame.
	closeTimeout = 5 * time.Second

	// The node sends a WebSocket ping every pingInterval, like LiveKit's server, and closes a
	// socket on which nothing arrived for maxMissedPings of them: a host can vanish without a
	// TCP FIN.
	pingInterval   = 10 * time.Second
	maxMissedPings = 2

	// joinTimeout limits Host.Join. livekit-client waits 15 s for the upgrade.
	joinTimeout = 12 * time.Second
)
