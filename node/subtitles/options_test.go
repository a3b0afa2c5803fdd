package subtitles

import (
	"strings"
	"testing"

	"maille/proto/livekit"
)

func TestInvalidMetadata(t *testing.T) {
	for _, text := range []string{
		"fr", "[]", "{} {}", `{"transcrip":true}`, `{"transcript":true,"language":"fr\n"}`, "{}" + strings.Repeat(" ", maxMetadataSize),
	} {
		if m, err := parseMetadata(text); err == nil || m != (metadata{}) {
			t.Errorf("%.50q: %v, %v", text, m, err)
		}
	}
}

func FuzzMetadata(f *testing.F) {
	f.Add(`{"language":"fr-CA","minutes":true,"own_notice":true}`)
	f.Fuzz(func(t *testing.T, text string) {
		m, _ := parseMetadata(text)
		if again, err := parseMetadata(m.String()); err != nil || again != m {
			t.Errorf("%v became %v, %v", m, again, err)
		}
	})
}

func TestDispatchesAddUp(t *testing.T) {
	dispatches := []*livekit.AgentDispatch{
		{Id: "AD_1", Metadata: `{"language":"en"}`},
		{Id: "AD_2", Metadata: `{"minutes":true,"own_notice":true}`},
		{Id: "AD_3", Metadata: `{"transcript":true,"language":"fr"}`},
		{Id: "AD_4"},
	}
	if r := combine(dispatches); r.Options != (Options{"fr", true, true}) || r.transcriptID() != "TX_2" || !r.showRecording {
		t.Errorf("got %+v", r)
	}
	if combine(dispatches[:1]).transcriptID() != "" || combine(dispatches[:2]).showRecording {
		t.Error("subtitles are stored, or own_notice is ignored")
	}
}
