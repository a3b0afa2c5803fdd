package registry

import (
	"slices"

	"maille/node/sip/dsp"
	"maille/proto/livekit"
)

// ListedCodecs returns the codecs to which a call is restricted, in order of preference, or nil if it can use all. The
// first of the settings that has a restriction applies. Without only_listed_codecs the list has no effect, because it adds
// to the default codecs, and every supported codec is one of those.
func ListedCodecs(settings ...*livekit.SIPMediaConfig) (codecs []dsp.Codec) {
	for _, m := range settings {
		if !m.GetOnlyListedCodecs() {
			continue
		}
		for _, listed := range m.Codecs {
			if c, ok := dsp.FindCodec(listed.GetName(), listed.GetRate()); ok && !slices.Contains(codecs, c) {
				codecs = append(codecs, c)
			}
		}
		if codecs != nil {
			break
		}
	}
	return codecs
}
