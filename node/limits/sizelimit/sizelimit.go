// Package sizelimit applies the size limits in the limit section of the configuration. They come on top of the built-in
// limits, which the parsers enforce. Errors start with the words of LiveKit's server, and are fit for clients.
package sizelimit

import (
	"cmp"
	"fmt"
	"strings"

	"maille/node/config"
)

// Set holds the configured limits. A limit of 0 accepts everything.
type Set config.Limit

func check(what string, size int, limit uint32) error {
	if limit > 0 && uint64(size) > uint64(limit) {
		return fmt.Errorf("%s exceeds limits: max length %d", what, limit)
	}
	return nil
}

// CheckRoom checks the name of a room.
func (s Set) CheckRoom(name string) error {
	return check("room name length", len(name), s.MaxRoomNameLength)
}

// CheckMetadata checks the metadata of a room, a participant or a dispatch.
func (s Set) CheckMetadata(metadata string) error {
	return check("metadata size", len(metadata), s.MaxMetadataSize)
}

// CheckAttributes checks the attributes of a participant or a dispatch.
func (s Set) CheckAttributes(attributes map[string]string) error {
	return s.CheckAttributeUpdate(nil, attributes)
}

// CheckAttributeUpdate is like CheckAttributes, but accepts attributes that have not grown. They may have been set under a
// higher limit.
func (s Set) CheckAttributeUpdate(before, after map[string]string) error {
	old, oldLK := s.attributeSizes(before)
	size, sizeLK := s.attributeSizes(after)
	if err := check("attribute size", size, s.MaxAttributesSize); err != nil && size > old {
		return err
	}
	if err := check("attribute size", sizeLK, s.MaxLKAttributesSize); err != nil && sizeLK > oldLK {
		return fmt.Errorf("%w for lk. attributes", err)
	}
	return nil
}

// attributeSizes returns the bytes that count toward MaxAttributesSize, and those that count toward MaxLKAttributesSize.
func (s Set) attributeSizes(attributes map[string]string) (size, sizeLK int) {
	for k, v := range attributes {
		if s.MaxLKAttributesSize > 0 && strings.HasPrefix(k, "lk.") {
			sizeLK += len(k) + len(v)
		} else {
			size += len(k) + len(v)
		}
	}
	return size, sizeLK
}

// CheckName checks a participant's name. It is not part of CheckJoin, because a phone caller does not choose theirs.
func (s Set) CheckName(name string) error {
	return check("name length", len(name), s.MaxParticipantNameLength)
}

// CheckJoin checks a participant who joins a room.
func (s Set) CheckJoin(room, identity, metadata string, attributes map[string]string) error {
	return cmp.Or(
		check("participant identity length", len(identity), s.MaxParticipantIdentityLength),
		s.CheckRoom(room), s.CheckMetadata(metadata), s.CheckAttributes(attributes),
	)
}

// AttributesSize returns the total size of the keys and values, in bytes.
func AttributesSize(attributes map[string]string) (size int) {
	for k, v := range attributes {
		size += len(k) + len(v)
	}
	return size
}
