package integration

import (
	"slices"
	"testing"
	"testing/synctest"
)

func TestPreparedPollWithTwoEditors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, host, _ := startWebinar(t, 9517)
		days, weekend := []string{"Monday", "Friday"}, []string{"Saturday", "Sunday"}
		change := func(field string, seen, value any) object {
			return object{"id": "p", field: value, "seen": object{field: seen}}
		}
		host.expect("no_poll", "POST polls", change("question", "Day?", "When?"))
		host.act("polls", object{"id": "p", "kind": "quick", "question": "Day?", "choices": days})
		host.act("polls", change("choices", days, weekend))
		for range 2 { // a retry is no conflict
			host.act("polls", change("question", "Day?", "When?"))
		}
		host.expect("poll_changed", "POST polls", change("question", "Day?", "Which day?"))
		host.expect("poll_changed", "POST polls", change("choices", days, []string{"Yes", "No"}))
		host.expect("invalid", "POST polls", change("choices", weekend, []string{"Never"}))
		got := read[struct {
			Question string
			Choices  []string
		}](host, "polls/p")
		if got.Question != "When?" || !slices.Equal(got.Choices, weekend) {
			t.Errorf("after two changes, the poll is %+v", got)
		}

		host.expect("poll_changed", "POST polls/p/open", object{"seen": object{"question": "When?", "choices": days}})
		host.act("polls/p/open", object{"seen": object{"kind": "quick", "question": "When?", "choices": weekend}})
		host.expect("poll_opened", "POST polls", change("question", "When?", "Day?"))
		host.act("polls/p/close", nil)
		host.expect("poll_opened", "DELETE polls/p?draft", nil)
		host.expect("", "DELETE polls/p", nil)
	})
}
