package livekit

// This file defines the participant attributes and data topics for the nodes and the pages. After a change, run
// make generate, which copies each constant whose name ends in Attribute or Topic to the page (see proto/jscodec).

// Attributes in any room.
const (
	// HandAttribute holds the time at which a participant raised their hand, in HandFormat.
	HandAttribute = "handRaisedAt"
	// WebinarAttribute is set on the participants of a webinar, to Audience or to Presenter. A participant who may
	// update their own attributes can leave the audience.
	WebinarAttribute = "maille.webinar"
	// InterpreterAttribute is "true" for a sign-language interpreter.
	InterpreterAttribute = "maille.interpreter"
	// SpokenLanguageAttribute holds the code of the language that the user has chosen to speak.
	SpokenLanguageAttribute = "maille.spoken_language"
	// PageLanguageAttribute holds the code of the language of the user's page.
	PageLanguageAttribute = "maille.page_language"
	// RoomMicrophoneAttribute is "true" for a participant whose microphone several speakers share, and otherwise empty.
	// The speech engine separates the voices of such a microphone.
	RoomMicrophoneAttribute = "maille.room_microphone"
	// CompanionAttribute is set for a participant who sits in a meeting room, and whose page has no audio. It holds the
	// identity of the participant whose device has the room's audio, or "true" if they have named none.
	CompanionAttribute = "maille.companion"
	// NodeAttribute holds the name of the participant's node, if room.node_attribute enables it. NodeOf always works.
	NodeAttribute = "maille.node"
)

// Attributes of the meeting service's participants. Their tokens lack canUpdateOwnMetadata, so only nodes set these.
const (
	// SeatAttribute records the participant's admission (see credentials.Seat).
	SeatAttribute = "maille.seat"
	// SignInAttribute holds the user's encrypted sign-in (see SealSignIn in package credentials).
	SignInAttribute = "maille.signin"
	// RoleAttribute holds a rights.Role, such as "host" or "cohost".
	RoleAttribute = "maille.role"
	// GuestAttribute is "true" for a participant who has not signed in.
	GuestAttribute = "maille.guest"
	// NameAttribute holds the name without the guest mark.
	NameAttribute = "maille.name"
	// AttendanceAttribute marks a participant to whom the attendance list was announced. No other is listed.
	AttendanceAttribute = "maille.attendance"
	// AffiliationAttribute is "colleague" or "external" for a signed-in user.
	AffiliationAttribute = "maille.affiliation"
	// EncryptedAttribute is "true" for each participant of an end-to-end encrypted meeting.
	EncryptedAttribute = "maille.encrypted"
	// KeyVersionAttribute holds the KeyEnvelope_Version of such a participant's page.
	KeyVersionAttribute = "maille.key_version"
	// PrivateChatOffAttribute is "true" while the hosts have turned off private messages.
	PrivateChatOffAttribute = "maille.private_chat_off"
	// SidelinedAttribute is "true" while a participant may receive nothing from the room. Afterwards it holds the time
	// at which that ended, in Unix milliseconds, because a node also sends what it has stored.
	SidelinedAttribute = "maille.sidelined"
)

// ChatTopic is the topic of the text streams that carry chat messages, as in LiveKit's applications.
const ChatTopic = "lk.chat"

// ChatNoteTopic carries a ChatNote in JSON from one page to another, unless the meeting is end-to-end encrypted.
const ChatNoteTopic = "maille.chat.note"

// Attributes of a chat message's stream header.
const (
	// ChatFileAttribute describes an attached file in JSON, with its key (see package attachments).
	ChatFileAttribute = "maille.file"
	// ChatToHostsAttribute is "true" for a private message to all hosts and co-hosts.
	ChatToHostsAttribute = "maille.to_hosts"
	// ChatConfirmAttribute is "true" for a private message that its sender repeats until the reader confirms it.
	ChatConfirmAttribute = "maille.confirm"
)

// Topics of the packets between the pages of an end-to-end encrypted meeting (see keys.proto).
const (
	// KeysTopic carries the key agreement, also of participants who may not write.
	KeysTopic = "maille.keys"
	// SealedChatTopic carries chat messages, each as one SFrame.
	SealedChatTopic = "maille.sealed_chat"
)

// Topics of the JSON messages that nodes send. These have no sender.
const (
	// TranscriptionTopic reports whether the room is transcribed.
	TranscriptionTopic = "maille.transcription"
	// DataLossTopic reports that the node has dropped some of a sender's messages for this client.
	DataLossTopic = "maille.data_loss"
	// ChatDeletedTopic makes pages remove a chat message.
	ChatDeletedTopic = "maille.chat.deleted"
	// GroupsTopic makes pages read the groups again, and can carry a host's announcement.
	GroupsTopic = "maille.groups"
	// PollsTopic makes pages read the polls again.
	PollsTopic = "maille.polls"
	// NoticesTopic makes pages read the notices again, because a live stream has started or stopped.
	NoticesTopic = "maille.notices"
)
