package procedure

import (
	"slices"

	"maille/node/meet/names"
)

// suggestedWordLimit exceeds the words of a real name. Comparing two names costs the product of their lengths.
const suggestedWordLimit = 8

// wordsOf returns nothing for a name that is too long to suggest.
func wordsOf(name string) names.Name {
	if words := names.Of(name); len(words) <= suggestedWordLimit {
		return words
	}
	return nil
}

// Suggestions returns, by the ID of a member who is not connected, the participant whose name fits theirs. It leaves
// out a pair if either side has another that fits as well, so that the chair can accept all of them together.
// Members who are connected compete too, because a participant can be their second device.
func (s Sitting) Suggestions() map[uint32]Participant {
	words := make([]names.Name, len(s.Places))
	byWord := make(map[string][]int) // indices of places; every likeness needs a common word
	for i, place := range s.Places {
		words[i] = wordsOf(place.Name)
		for _, word := range slices.Compact(slices.Clone(words[i])) {
			byWord[word] = append(byWord[word], i)
		}
	}
	ofMember, ofOther := make([]bestFit, len(s.Places)), make([]bestFit, len(s.Others))
	lastCompared := slices.Repeat([]int{-1}, len(s.Places)) // with which of the others
	for other, p := range s.Others {
		name := wordsOf(p.Name)
		for _, word := range name {
			for _, member := range byWord[word] {
				if lastCompared[member] == other {
					continue
				}
				lastCompared[member] = other
				likeness := names.Compare(name, words[member])
				ofMember[member].offer(other, likeness)
				ofOther[other].offer(member, likeness)
			}
		}
	}
	suggested := make(map[uint32]Participant)
	for member, fit := range ofMember {
		mutual := fit.unique && ofOther[fit.index].unique && ofOther[fit.index].index == member
		if place := s.Places[member]; mutual && place.Participant == nil {
			suggested[place.Id] = s.Others[fit.index]
		}
	}
	return suggested
}

type bestFit struct {
	index    int
	likeness names.Likeness
	unique   bool
}

func (b *bestFit) offer(index int, likeness names.Likeness) {
	switch {
	case likeness > b.likeness:
		*b = bestFit{index, likeness, true}
	case likeness == b.likeness && index != b.index:
		b.unique = false
	}
}
