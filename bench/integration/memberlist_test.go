package integration

import (
	"testing"
	"testing/synctest"
)

func TestEditedListAsksBeforeItLosesAnything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, chair, _ := startCouncil(t, 9540, "Paul Marchant\nZoé Petit")
		chair.act("council/rules", object{"casting_vote": 2})
		chair.act("council/sitting", object{"notes": []object{{"member": 3, "holder": 2}}})
		save := func(list string, answers, successors object) string {
			return string(chair.act("council/members", object{"list": list, "answers": answers, "successors": successors}).body)
		}
		stored := func(texts ...string) { wantText(t, string(chair.expect("", "GET council", nil).body), texts...) }

		const list = "Commune de Pau\nPaul Marchand\nZoé Blanc"
		wantText(t, save(list, nil, object{}), `"saved":false`, `"text":"Commune de Pau","reason":"unreadable","doubt":"heading"`)
		answers := object{"Commune de Pau": false}
		wantText(t, save(list, answers, object{}), `"saved":false`, `[{"member":3,"name":"Zoé Petit","ties":["gives_proxy"]`)
		stored("Marchant", "Zoé Petit")
		wantText(t, save(list, answers, object{"3": object{"becomes": "Zoé Blanc"}}), `"saved":true`)
		stored(`"casting_vote":2`, `{"id":2,"name":"Paul Marchand"`, `{"id":3,"name":"Zoé Blanc"`, `"holder":2`)

		wantText(t, save("Léa", nil, nil), `"saved":true`) // the page of v1.4.0 cannot answer
	})
}

func TestCouncilRefusesToReplaceWhatAHostHasNotSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, chair, _ := startCouncil(t, 9541, "Paul\nZoé")
		seen := read[struct {
			Version string `json:"list_version"`
		}](chair, "council").Version
		for route, bodies := range map[string][2]object{
			"council/members": {{"list": "Odile\nPaul\nZoé\nLéa", "seen": seen}, {"list": "Odile\nPaul\nZoé\nMax", "seen": seen}},
			"council/rules": {
				{"quorum": "none", "seen": object{"quorum": "more_than_half"}},
				{"quorum": "one_third", "seen": object{"quorum": "more_than_half"}},
			},
			"council/sitting": {
				{"notes": []object{{"member": 3, "holder": 1, "seen": object{"holder": 0}}}},
				{"notes": []object{{"member": 3, "holder": 2, "seen": object{"holder": 0}}}},
			},
		} {
			chair.act(route, bodies[0])
			chair.act(route, bodies[0]) // as after a lost response
			chair.expect("council_changed", "POST "+route, bodies[1])
		}
		chair.act("council/rules", object{"casting_vote": 1, "seen": object{"casting_vote": 0}})
		wantText(t, string(chair.expect("", "GET council", nil).body), `"quorum":"none"`, `"holder":1`, "Léa")
	})
}
