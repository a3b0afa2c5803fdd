package drafting

import (
	"maille/node/minutes/cues"
)

// excerpt is what the model reads for one decision or one summary: the sentences from first to last.
type excerpt struct {
	first, last int
	// decisions end it. There are several if one sentence has their results.
	decisions []Ruling
	// tasks end in it.
	tasks []cues.Moment
}

// excerptsOf cuts a meeting after each decision, so that the model never has two to choose from. It divides a long
// discussion evenly, so that the last excerpt has more than the vote. limit is in tokens, and is exceeded by at most a
// sentence.
func excerptsOf(sentences []sentence, decisions []Ruling, tasks []cues.Moment, limit int) (all []excerpt) {
	size := func(i int) int {
		if i > 0 && sentences[i].speaker == sentences[i-1].speaker {
			return countTokens(sentences[i].text) + 1
		}
		return countTokens(sentences[i].speaker+": "+sentences[i].text) + 1
	}
	first := 0
	cut := func(last int, decisions []Ruling) {
		e := excerpt{first: first, last: last, decisions: decisions}
		for ; len(tasks) > 0 && tasks[0].Last <= last; tasks = tasks[1:] {
			e.tasks = append(e.tasks, tasks[0])
		}
		all, first = append(all, e), last+1
	}
	cutDiscussion := func(last int, decisions []Ruling) {
		total := 0
		for i := first; i <= last; i++ {
			total += size(i)
		}
		count := (total + limit - 1) / limit
		for i, done, cuts := first, 0, 1; i < last; i++ {
			done += size(i)
			if done*count >= cuts*total {
				cut(i, nil)
				cuts++
			}
		}
		cut(last, decisions)
	}
	for len(decisions) > 0 {
		count := 1
		for count < len(decisions) && decisions[count].Last == decisions[0].Last {
			count++
		}
		cutDiscussion(decisions[0].Last, decisions[:count])
		decisions = decisions[count:]
	}
	if first < len(sentences) {
		cutDiscussion(len(sentences)-1, nil)
	}
	return all
}
