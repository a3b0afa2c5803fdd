package procedure

import "maille/node/meet/names"

// Suggestions returns, by the ID of a member who is not connected, the participant whose name fits theirs. It leaves
// out a pair if either side has another that fits as well, so that the chair can accept all of them together.
// Members who are connected compete too, because a participant can be their second device.
func (s Sitting) Suggestions() map[uint32]Participant {
	words := make([]names.Name, len(s.Places))
	byWord := make(map[string][]int) // indices of places; every likeness needs a common word
	for i, place := range s.Places {
		words[i] = names.Of(place.Name)
		for _, word := range words[i] {
			byWord[word] = append(byWord[word], i)
		}
	}
	ofMember, ofOther := make([]bestFit, len(s.Places)), make([]bestFit, len(s.Others))
	for other, p := range s.Others {
		name := names.Of(p.Name)
		for _, word := range name {
			for _, member := range byWord[word] {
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
