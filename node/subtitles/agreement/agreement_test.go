package agreement

import (
	"strings"
	"testing"
)

func TestEachWordIsShownOnce(t *testing.T) {
	for passes, want := range map[string]string{
		"Je vote.|Je vote con.|je vote contre ce|Je vote contre ce budget !": "|Je vote||contre ce budget !",
		"All right we|All right, we start|Alright we start now.":             "|All right, we|start now.",
		"We start|We start now|Um, so we start now, then.":                   "|We start|now, then.",
		"their it|there it is|they're it is now|There it is now.":            "||they're it is|now.",
		"non non|non non non|non non non non":                                "|non non|non non",
		"Oui ? Bon|Oui ? Bon, alors|":                                        "|Oui ? Bon,|",
		"我们开|我们开始会|我们开始会议。":                                                  "|我们开|始会议。",
	} {
		var text Text
		got := strings.Split(passes, "|")
		for i, pass := range got {
			if i < len(got)-1 {
				got[i] = text.Propose(pass)
			} else {
				got[i] = text.Commit(pass)
			}
		}
		if strings.Join(got, "|") != want {
			t.Errorf("%s: got %q, want %q", passes, got, want)
		}
	}
}
