package rtc

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// maxLayoutSize limits a layout, in bytes: one per m-line, and 1 kB for the few header extensions that a node sends.
const maxLayoutSize = sdp.MaxSections + 1<<10

// layoutKinds maps a layout's letters to the kinds of m-lines.
var layoutKinds = map[rune]string{'a': "audio", 'v': "video", 'd': "application"}

// Layout summarizes what every later offer on a Downlink must preserve: the order of the m-lines, whose mids are their
// indexes, and the header extension IDs. An example is "avd 1=urn:x 2=urn:y". Nodes of other releases read this format.
func (p *Peer) Layout() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var b strings.Builder
	for _, s := range p.sections {
		for letter, kind := range layoutKinds {
			if kind == s.kind {
				b.WriteRune(letter)
			}
		}
	}
	ids := p.down.offers.ids
	for _, uri := range slices.Sorted(maps.Keys(ids)) {
		b.WriteString(" " + itoa(ids[uri]) + "=" + uri)
	}
	return b.String()
}

// ResumeLayout replaces Resume for a Downlink whose client has not sent its descriptions. layout is the previous node's
// Layout. It does not name the tracks, so all m-lines are inactive in the first offer.
func (p *Peer) ResumeLayout(layout string) error {
	sections, ids, err := parseLayout(layout)
	if err != nil {
		return err
	}
	p.exchange.Lock()
	defer p.exchange.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sections, p.down.offers.ids, p.down.former = sections, ids, map[string]relay.TrackID{}
	return nil
}

func parseLayout(layout string) (sections []*section, ids extensionIDs, err error) {
	if len(layout) > maxLayoutSize {
		return nil, nil, limit("layout bytes", len(layout), maxLayoutSize)
	}
	letters, extensions, _ := strings.Cut(layout, " ")
	if len(letters) > sdp.MaxSections {
		return nil, nil, limit("sections", len(letters), sdp.MaxSections)
	}
	for i, letter := range letters {
		if layoutKinds[letter] == "" {
			return nil, nil, refuse("layout has an unknown kind of m-line %q", letter)
		}
		sections = append(sections, &section{mid: itoa(i), kind: layoutKinds[letter]})
	}
	ids = make(extensionIDs)
	for field := range strings.FieldsSeq(extensions) {
		number, uri, _ := strings.Cut(field, "=")
		id, err := strconv.ParseUint(number, 10, 4) // offers use the one-byte form (RFC 8285 section 4.2)
		if err != nil || id == 0 {
			return nil, nil, refuse("layout has an invalid header extension ID %q", number)
		}
		ids[uri] = uint8(id)
	}
	return sections, ids, nil
}
