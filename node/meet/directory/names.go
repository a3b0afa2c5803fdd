package directory

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"

	meetpb "maille/proto/meet"
)

// These sizes are part of links and PINs that users have sent out, and must not change.
const (
	// A meeting's ID and its PIN both start with the number of its shard, so neither needs an index.
	shardDigits = 4
	shards      = 10_000
	// PINLength leaves 8 secret digits to a caller who knows the meeting's ID.
	PINLength = shardDigits + 8
	pinValues = 100_000_000
	// idLetters keeps a new meeting from getting the room name, and thereby the files, of a deleted one.
	idLetters = 10
	// secretSize is the size in bytes of a meeting's secret, and of the keys that are derived from it.
	secretSize = 16
	// encryptedSuffix ends the ID of an end-to-end encrypted meeting, and so shows in its link and in the names of its
	// rooms.
	encryptedSuffix = "-e2ee"
)

var (
	idPattern = regexp.MustCompile(fmt.Sprintf(`^[0-9]{%d}[a-z2-7]{%d}(%s)?$`, shardDigits, idLetters, encryptedSuffix))
	// letters has no punctuation, which mail clients drop from the end of a link.
	letters = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)
)

// ValidID reports whether id has the form of a meeting's ID.
func ValidID(id string) bool { return idPattern.MatchString(id) }

// Encrypted reports whether the meeting with a valid ID is end-to-end encrypted.
func Encrypted(id string) bool { return strings.HasSuffix(id, encryptedSuffix) }

// ShardOf returns the prefix that a valid ID shares with the other meetings of its owner.
func ShardOf(id string) string { return id[:shardDigits] }

func shardName(n uint64) string { return fmt.Sprintf("%0*d", shardDigits, n%shards) }

func ownerShard(owner string) string { return shardName(hashNumber(owner)) }

func hashNumber(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}

// NewID returns an ID for Directory.Create. It spreads the meetings without an owner over all shards.
func NewID(owner string, encrypted bool) string {
	if owner == "" {
		owner = rand.Text()
	}
	id := ownerShard(owner) + strings.ToLower(rand.Text()[:idLetters])
	if encrypted {
		id += encryptedSuffix
	}
	return id
}

// rekey gives a meeting a new secret, and a PIN that is unique in its shard.
func rekey(m *meetpb.Meeting, shard *meetpb.Shard) {
	m.Secret = make([]byte, secretSize)
	_, _ = rand.Read(m.Secret) // never fails
	for {
		pin := uint32(hashNumber(rand.Text()) % pinValues)
		if !slices.ContainsFunc(shard.Meetings, func(other *meetpb.Meeting) bool { return other.Pin == pin }) {
			m.Pin = pin
			return
		}
	}
}

// Derive returns 26 letters and digits that cannot be computed without the meeting's secret. purpose is a constant.
// Revoking the link changes the result.
func Derive(m *meetpb.Meeting, purpose, text string) string { return derive(m.Secret, purpose, text) }

// DeriveLasting is like Derive, but revoking the link leaves the result unchanged. So it must give no access to the
// meeting.
func DeriveLasting(m *meetpb.Meeting, purpose, text string) string {
	return derive(firstSecret(m), purpose, text)
}

func firstSecret(m *meetpb.Meeting) []byte {
	if len(m.FirstSecret) == 0 {
		return m.Secret
	}
	return m.FirstSecret
}

func derive(secret []byte, purpose, text string) string {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(purpose + "\x00" + text))
	return letters.EncodeToString(mac.Sum(nil)[:secretSize])
}

// LinkKey returns the secret part of the guest link.
func LinkKey(m *meetpb.Meeting) string { return Derive(m, "link", "") }

// HostKey returns the secret part of the host link, or "" if the meeting has an owner, who signs in instead.
func HostKey(m *meetpb.Meeting) string {
	if m.Owner != "" {
		return ""
	}
	return Derive(m, "host", "")
}

// Matches compares a client's text with a key in constant time. Nothing matches the empty key.
func Matches(text, key string) bool { return key != "" && hmac.Equal([]byte(text), []byte(key)) }

// PIN returns the digits with which a phone caller selects the meeting.
func PIN(m *meetpb.Meeting) string {
	return fmt.Sprintf("%s%0*d", ShardOf(m.Id), PINLength-shardDigits, m.Pin)
}

// RoomPrefix starts the name of every meeting's room.
const RoomPrefix = "meeting-"

// groupInfix separates a meeting's ID from that of a group, in the name of the group's room.
const groupInfix = "-group-"

// RoomName returns the name of a meeting's main room.
func RoomName(id string) string { return RoomPrefix + id }

// GroupRoom returns the name of a group's room, or of the main room for the group "".
func GroupRoom(id, group string) string {
	if group == "" {
		return RoomName(id)
	}
	return RoomName(id) + groupInfix + group
}

// testSuffix ends the name of the room in which a meeting's invitees test their connections.
const testSuffix = "-test"

// TestRoom returns the name of the room for connection tests beside a meeting's main room.
func TestRoom(room string) string { return room + testSuffix }

// IsTestRoom reports whether a room is named like a result of TestRoom.
func IsTestRoom(room string) bool {
	main, isTest := strings.CutSuffix(room, testSuffix)
	_, isMeeting := MeetingID(main)
	return isTest && isMeeting
}

// MeetingID reports whether a room is named like a meeting's main room, or like one of its groups. The meeting may not
// exist.
func MeetingID(room string) (id string, ok bool) {
	id, ok = strings.CutPrefix(room, RoomPrefix)
	id, _, _ = strings.Cut(id, groupInfix)
	return id, ok && ValidID(id)
}

// GroupOf returns the group whose room has this name, or "" for any other room.
func GroupOf(room string) string {
	if _, ok := MeetingID(room); !ok {
		return ""
	}
	_, group, _ := strings.Cut(room, groupInfix)
	return group
}

// ParseID returns the ID in a meeting's link or room name. Any other text is returned unchanged.
func ParseID(text string) string {
	if _, path, ok := strings.Cut(strings.ToLower(text), "/m/"); ok {
		text, _, _ = strings.Cut(path, "/")
	}
	if id, ok := MeetingID(text); ok {
		return id
	}
	return strings.TrimPrefix(text, RoomPrefix)
}

// AccessName returns an access mode as the APIs spell it.
func AccessName(a meetpb.Access) string { return strings.ToLower(a.String()) }

// RoundKey returns the key of a store entry that belongs to a meeting's current round.
func RoundKey[Subject ~string](m *meetpb.Meeting, subject Subject) string {
	return fmt.Sprintf("%s/%d/%s", m.Id, m.Round, subject)
}
