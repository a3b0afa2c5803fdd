package whip

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"maille/node/rtc/sdp"
	"maille/proto/livekit"
)

// offer is a client's SDP offer, validated and rewritten into the form that the room expects.
type offer struct {
	sdp    *sdp.Description
	tracks []*livekit.AddTrackRequest // tracks that a WHIP client publishes
}

// newOffer validates the offer of a publishing (WHIP) or viewing (WHEP) client. codecs lists the MIME types that the
// node accepts. If screen is true, the tracks are published as a screen share.
func newOffer(text string, publishes, screen bool, codecs []string) (*offer, error) {
	if n := strings.Count(text, "a=rid:"); n > sdp.MaxRids {
		return nil, refuse(http.StatusUnprocessableEntity, "the offer has %d simulcast layers: choose %d at most", n, sdp.MaxRids)
	}
	d, err := sdp.Check(text, sdp.OfferBounds)
	if err != nil {
		status := http.StatusBadRequest
		if errors.Is(err, sdp.ErrLimit) {
			status = http.StatusUnprocessableEntity
		}
		return nil, refuse(status, "the offer cannot be used: %s", strings.TrimPrefix(err.Error(), "rtc: "))
	}
	o := &offer{sdp: d}
	seen := make(map[string]bool)
	for _, s := range d.Sections {
		if !s.Open && s.Port != "0" { // RFC 9725 section 4.4.1
			return nil, refuse(http.StatusUnprocessableEntity, "the %s section is not in a=group:BUNDLE: set the client's bundle policy to max-bundle", s.Kind)
		}
		if s.Kind == "application" {
			continue
		}
		if seen[s.Kind] {
			// RFC 9725 section 4.4.2
			return nil, refuse(http.StatusUnprocessableEntity, "the offer has two %s sections: offer one audio and one video section at most", s.Kind)
		}
		seen[s.Kind] = true
		if err := checkSection(s, publishes, codecs); err != nil {
			return nil, err
		}
		if publishes {
			setDirection(s, "a=sendonly")
			o.tracks = append(o.tracks, trackOf(s, sortRids(s), screen))
		} else {
			setDirection(s, "a=recvonly")
		}
	}
	if len(seen) == 0 {
		return nil, refuse(http.StatusUnprocessableEntity, "the offer has neither an audio nor a video section")
	}
	return o, nil
}

func checkSection(s *sdp.Section, publishes bool, codecs []string) error {
	switch {
	case publishes && !s.Sends:
		return refuse(http.StatusUnprocessableEntity, "the %s section sends nothing: offer it as sendonly, or watch at /whep/v1", s.Kind)
	case !publishes && !s.Takes:
		return refuse(http.StatusUnprocessableEntity, "the %s section receives nothing: offer it as recvonly, or publish at /whip/v1", s.Kind)
	}
	var offered, usable []string
	for _, mime := range codecs {
		if strings.HasPrefix(mime, s.Kind+"/") {
			usable = append(usable, mime[len(s.Kind)+1:])
		}
	}
	if len(usable) == 0 {
		return refuse(http.StatusUnprocessableEntity, "no %s codec is enabled on this server: remove the %[1]s section", s.Kind)
	}
	for _, l := range s.Lines {
		if l.Key != "a=rtpmap" {
			continue
		}
		_, codec, _ := strings.Cut(l.Value, " ")
		name, _, _ := strings.Cut(codec, "/")
		if slices.ContainsFunc(usable, func(u string) bool { return strings.EqualFold(u, name) }) {
			return nil
		}
		offered = append(offered, name)
	}
	return refuse(http.StatusUnprocessableEntity, "the %s section offers %q: choose %s in the client",
		s.Kind, strings.Join(offered, ", "), strings.Join(usable, ", "))
}

// setDirection makes a media section one-way. RFC 9725 section 4.2 also allows sendrecv in offers, but media only ever
// flows in one direction.
func setDirection(s *sdp.Section, direction string) {
	s.Lines = slices.DeleteFunc(s.Lines, func(l sdp.Line) bool {
		return slices.Contains([]string{"a=sendrecv", "a=sendonly", "a=recvonly", "a=inactive"}, l.Key)
	})
	s.Lines = append(s.Lines, sdp.Line{Key: direction})
}

// assumedWidth is the assumed width in pixels of the largest simulcast encoding, for subscribers that select a layer by
// window size. Offers do not state the width, and encoders typically send 1080p.
const assumedWidth = 1920

// trackOf returns the request that publishes a media section's track. rids lists its encodings, smallest first.
func trackOf(s *sdp.Section, rids []string, screen bool) *livekit.AddTrackRequest {
	t := &livekit.AddTrackRequest{Cid: s.Kind}
	switch {
	case s.Kind == "audio":
		t.Type, t.Source = livekit.TrackType_AUDIO, livekit.TrackSource_MICROPHONE
		if screen {
			t.Source = livekit.TrackSource_SCREEN_SHARE_AUDIO
		}
		t.Stereo = sendsStereo(s)
		t.DisableDtx = t.Stereo // stereo suggests music, which has no silence to suppress
		return t
	case screen:
		t.Type, t.Source = livekit.TrackType_VIDEO, livekit.TrackSource_SCREEN_SHARE
	default:
		t.Type, t.Source = livekit.TrackType_VIDEO, livekit.TrackSource_CAMERA
	}
	for i, rid := range rids {
		width := uint32(assumedWidth) >> (len(rids) - 1 - i)
		t.Layers = append(t.Layers, &livekit.VideoLayer{Quality: livekit.VideoQuality(i), Rid: rid, Width: width, Height: width * 9 / 16})
	}
	return t
}

// sendsStereo reports whether the client declares that it sends two channels (RFC 7587 section 6.1). OBS sets both
// stereo and sprop-stereo.
func sendsStereo(s *sdp.Section) bool {
	return slices.ContainsFunc(s.Lines, func(l sdp.Line) bool {
		return l.Key == "a=fmtp" && strings.Contains(l.Value, "stereo=1")
	})
}
