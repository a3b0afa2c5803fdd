package client

import (
	"time"

	"maille/proto/livekit"
)

// Model describes the signalling behaviour of an SDK that the tests cannot run. App executes it.
type Model struct {
	sdk      livekit.ClientInfo_SDK
	protocol int
	browser  string
	single   bool // one peer connection by default

	// resumeDelay is the time from noticing a failure to the first attempt to resume.
	resumeDelay time.Duration
	// resumeSteps is what the SDK does after the ReconnectResponse.
	resumeSteps   []resumeStep
	onLeaveResume leaveReaction
	// settleTime is how long the resume lasts after its last step. The SDK rejoins after a failure in that time.
	settleTime time.Duration
	// disconnectTimeout is how long the receiving transport may be disconnected before the SDK resumes.
	disconnectTimeout time.Duration
	// timeoutFromPing starts the ping timeout at the first unanswered ping instead of the last pong.
	timeoutFromPing bool
	// pingsUntilResume stops the pings for good at the first resume.
	pingsUntilResume bool
	// needsBothCloseFrames means that the SDK notices a closed socket only when the connection breaks, or when both sides
	// have sent a close frame. It sends its own at the ping timeout, and stops reading at the server's.
	needsBothCloseFrames bool
}

type resumeStep uint8

const (
	sendSyncState resumeStep = iota
	sendRestartOffer
	awaitTransport // the one that receives media
)

// leaveReaction is what an SDK does on a LeaveRequest with the action RESUME.
type leaveReaction uint8

const (
	resumeNow leaveReaction = iota
	resumeOnClose
	// rejoinInstead also stands for a resume that makes the SDK rejoin at its next failure.
	rejoinInstead
)

// iceFailedTimeout is roughly how long libwebrtc reports a transport as disconnected before it reports it as failed.
const iceFailedTimeout = 10 * time.Second

var (
	// Swift models client-sdk-swift 2.16.0 (Room+Engine.swift, Room+TransportDelegate.swift, SignalClient.swift).
	Swift = Model{
		sdk: livekit.ClientInfo_SWIFT, protocol: 16,
		resumeSteps:     []resumeStep{awaitTransport, sendSyncState, sendRestartOffer},
		timeoutFromPing: true, pingsUntilResume: true,
	}
	// Android models client-sdk-android 2.27.0 (RTCEngine.kt, SignalClient.kt) and OkHttp's RealWebSocket.
	Android = Model{
		sdk: livekit.ClientInfo_ANDROID, protocol: 13,
		resumeDelay: 100 * time.Millisecond, resumeSteps: []resumeStep{sendSyncState, sendRestartOffer, awaitTransport},
		onLeaveResume: resumeOnClose, disconnectTimeout: iceFailedTimeout, timeoutFromPing: true, needsBothCloseFrames: true,
	}
	// Flutter models client-sdk-flutter 2.11.0 (engine.dart, room.dart, signal_client.dart). The SDK prepares its offer
	// and its sync_state concurrently, and the model uses the order that the other SDKs do not.
	Flutter = Model{
		sdk: livekit.ClientInfo_FLUTTER, protocol: 16,
		resumeSteps:   []resumeStep{sendRestartOffer, sendSyncState, awaitTransport},
		onLeaveResume: rejoinInstead,
	}
	// Rust models the core of the Rust, Python, Node.js, C++ and Unity SDKs: livekit-ffi 0.12.74 (rtc_engine,
	// signal_client). Its data channels are covered by bench/e2e/bursts, which runs the Python SDK.
	Rust = Model{
		sdk: livekit.ClientInfo_RUST, protocol: 17,
		resumeSteps:   []resumeStep{sendSyncState, sendRestartOffer, awaitTransport},
		onLeaveResume: rejoinInstead, settleTime: time.Second, disconnectTimeout: iceFailedTimeout,
	}
	// Safari models livekit-client 2.25.0 (RTCEngine.ts) in Safari.
	Safari = Model{
		sdk: livekit.ClientInfo_JS, browser: "safari", single: true,
		resumeSteps:       []resumeStep{sendSyncState, sendRestartOffer, awaitTransport},
		disconnectTimeout: iceFailedTimeout,
	}
)
