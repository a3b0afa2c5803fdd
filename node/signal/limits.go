package signal

import "time"

// Limits on what one client may send, keep open or leave unread. They are not configurable, because real clients stay
// far below them.
const (
	// MaxMessage limits one WebSocket message after decompression, in bytes. The largest message that a real client
	// sends is the sync_state of a resume, which includes the last offer and answer: 2.3 MB for 600 tracks in Chromium.
	// The limit leaves space for the envelope in a gRPC message to the media node.
	MaxMessage = 4<<20 - 1<<10

	// largeMessageSize is the size in bytes at or above which a message is compressed and preceded by a heartbeat.
	// Pongs, speaker updates and participant updates are smaller. They are frequent, and would have to be compressed
	// separately for each recipient.
	largeMessageSize = 8 << 10

	// heartbeatInterval is the minimum time between a message and a heartbeat; see Socket.keepAlive.
	// It is a quarter of the ping timeout in the JoinResponse.
	heartbeatInterval = time.Second

	// MaxName limits room names and identities, in bytes, as LiveKit's server does.
	MaxName = 256

	// MaxMetadata limits participant, room and dispatch metadata, in bytes, as LiveKit's server does. A room also
	// limits the combined names and metadata of all its participants.
	MaxMetadata = 512 << 10

	// MaxAttributes limits the total size of a participant's attribute keys and values, in bytes.
	MaxAttributes = 64 << 10

	// MaxHeaderBytes is the http.Server limit on request headers, which are read before the token is checked. The
	// largest headers carry a token with a lot of metadata (auth.MaxTokenLen). Package intake limits what all
	// unauthenticated clients can tie up together.
	MaxHeaderBytes = 1 << 20

	// HeaderTimeout is the http.Server timeout for reading request headers.
	HeaderTimeout = 5 * time.Second

	// RequestTimeout is the http.Server timeout for reading a whole request, including the body. It is longer than
	// joinTimeout, because http.Server applies it until the upgrade.
	RequestTimeout = 20 * time.Second

	// IdleTimeout is the http.Server timeout for idle keep-alive connections.
	IdleTimeout = 30 * time.Second

	// ResponseTimeout is the http.Server timeout for writing a response. It is long enough to load the meeting page's
	// files over a slow network. An open WebSocket uses writeTimeout instead.
	ResponseTimeout = 2 * time.Minute

	// MaxConnections limits connections to the client port: one per session, plus the same number for other requests.
	// There is no per-address limit, because all clients behind a proxy share its address.
	MaxConnections = 2 * DefaultMaxSessions

	// ConnectionRate (bytes per second) and ConnectionBurst (bytes) limit what the node reads from one connection. They
	// are higher than the message limits to allow for WebSocket frame headers.
	ConnectionRate  = 2 * byteRate
	ConnectionBurst = byteBurst + 1<<20

	// DefaultMaxSessions limits the open sockets of one node. An idle socket costs three
	// goroutines and a few kB.
	DefaultMaxSessions = 10000

	// maxJoinRequest limits a join_request after decompression, in bytes.
	maxJoinRequest = 1 << 20

	// maxInflation limits the compression ratio of a join_request. gzip compresses SDP by about 10:1.
	maxInflation = 64

	// maxJoinTracks limits the tracks that a join_request publishes. It is twice what a room lets a participant have.
	maxJoinTracks = 64

	// maxClientField is the length in bytes to which each ClientInfo field is truncated.
	maxClientField = 256

	// maxCapabilities is the length to which a client's capabilities are truncated, because every participant receives
	// them. The protocol has two.
	maxCapabilities = 32

	// A client may send messageRate messages and byteRate bytes per second, plus the bursts, measured after
	// decompression. Beyond that, the node throttles reads from its socket. Joining a meeting of 300 participants takes
	// about 800 messages, and a resume about 4 MB.
	messageRate  = 100
	messageBurst = 1000
	byteRate     = 1 << 20
	byteBurst    = 7 << 20

	// valueCost is the minimum number of bytes charged for each field or list element, so that a message of empty ones
	// cannot buy more decoding than a real one. A track SID in a list takes 17 bytes.
	valueCost = 16

	// maxQueue (frames) and maxQueueBytes limit the send queue for a slow client. A join response can be 2 MB.
	maxQueue      = 1024
	maxQueueBytes = 8 << 20

	// writeTimeout is how long writing one frame may block, on top of the time needed to send its bytes at minWriteRate
	// bytes per second (500 kbit/s).
	writeTimeout = 5 * time.Second
	minWriteRate = 62_500

	// closeTimeout is how long the node waits for the client's close frame.
	closeTimeout = 5 * time.Second

	// The node sends a WebSocket ping every pingInterval, like LiveKit's server, and closes the socket if nothing
	// arrives for maxMissedPings intervals. A host can disappear without sending a TCP FIN.
	pingInterval   = 10 * time.Second
	maxMissedPings = 2

	// joinTimeout limits Host.Join. livekit-client waits 15 s for the upgrade.
	joinTimeout = 12 * time.Second
)
