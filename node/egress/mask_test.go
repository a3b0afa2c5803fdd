package egress

import (
	"fmt"
	"strings"
	"testing"

	"maille/node/egress/plan"
	"maille/node/room/media"
	"maille/proto/livekit"
)

func TestPhoneNumbersAreMasked(t *testing.T) {
	for name, want := range map[string]string{
		"Phone +33639980001":      "Phone …0001",
		"Ann (06 39 98 00 01)":    "Ann (…0001)",
		"+1 (202) 555-0001, desk": "…0001, desk",
		"Phone 0001":              "Phone 0001",
		"":                        "sip_…0001",
	} {
		caller := &livekit.ParticipantInfo{Sid: "PA_1", Identity: "sip_+33639980001", Name: name, Kind: livekit.ParticipantInfo_SIP}
		guest := &livekit.ParticipantInfo{Identity: "123456", Name: "Room 123456"}
		tracks := []media.Recordable{{Owner: caller, Info: &livekit.TrackInfo{Sid: "TR_1"}}}
		shown := tiles(tracks, []*livekit.ParticipantInfo{caller, guest})
		source := (&roomState{plan: &plan.Plan{Identity: caller.Identity}}).sources(tracks)[0]
		if stored := fmt.Sprint(shown, source); shown[0].Name != want || strings.Contains(stored, "98") || source.Identity != shown[0].Identity {
			t.Errorf("%q is recorded as %s, want %q", name, stored, want)
		}
		if shown[1].Name != guest.Name || shown[1].Identity != guest.Identity {
			t.Errorf("a participant without a phone is recorded as %v", shown[1])
		}
	}
}
