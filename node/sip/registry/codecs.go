package registry

import (
	"slices"

	"maille/node/sip/audio"
	"maille/proto/livekit"
)

// ListedCodecs returns the codecs to which a call is restricted, in order of preference, or nil if it can use all. The
// first of the settings that has a restriction applies. Without only_listed_codecs the list has no effect, because it adds
// to the default codecs, and every supported codec is one of those.
func ListedCodecs(settings ...*livekit.SIPMediaConfig) (codecs []audio.Codec) {
	for _, m := range settings {
		if !m.GetOnlyListedCodecs() {
			continue
		}
		for _, listed := range m.Codecs {
			if c, ok := audio.FindCodec(listed.GetName(), listed.GetRate()); ok && !slices.Contains(codecs, c) {
				codecs = append(codecs, c)
			}
		}
		if codecs != nil {
			break
		}
	}
	return codecs
}

// checkCodecs rejects a restriction that leaves no codec. A list without names passes: older releases store it that way.
func checkCodecs(m *livekit.SIPMediaConfig) error {
	named := slices.ContainsFunc(m.GetCodecs(), func(c *livekit.SIPCodec) bool { return c.GetName() != "" })
	if m.GetOnlyListedCodecs() && named && ListedCodecs(m) == nil {
		return invalid("media.codecs has no supported codec: list opus (rate 48000), G722, PCMA or PCMU (rate 8000), or unset only_listed_codecs")
	}
	return nil
}
