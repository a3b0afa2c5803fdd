package grounding

// Text is a part of a transcript, in which quotations are looked up in their order.
type Text struct {
	keys  []string
	lines []int // of each key
}

// NewText takes the lines without their speakers' names.
func NewText(lines []string) Text {
	var t Text
	for i, line := range lines {
		for _, key := range Keys(line) {
			t.keys, t.lines = append(t.keys, key), append(t.lines, i)
		}
	}
	return t
}

// Passage is the best match for a quotation.
type Passage struct {
	// First and Last are indexes of lines, and End that of the word after the passage.
	First, Last, End int
	// Found means that at most a third of the quotation's words differ. Models drop hesitations, correct the grammar
	// and write numbers in digits.
	Found bool
	// Resembles means that at least a third of them match, so the passage is a useful guess.
	Resembles bool
}

// Find returns the passage with the smallest edit distance in words (Sellers, 1980). A chair repeats the same formula
// for each vote, so of equal matches it takes the first that ends after the word after, or else the first.
func (t Text) Find(quotation string, after int) Passage {
	type cell struct{ cost, start int }
	quoted := Keys(quotation)
	column := make([]cell, len(quoted)+1)
	for i := range column {
		column[i].cost = i
	}
	best, end := column[len(quoted)], 0
	for at, key := range t.keys {
		diagonal := column[0]
		column[0] = cell{0, at + 1}
		for i, want := range quoted {
			next := diagonal
			if want != key {
				next.cost++
			}
			for _, gap := range []cell{column[i], column[i+1]} {
				if gap.cost+1 < next.cost {
					next = cell{gap.cost + 1, gap.start}
				}
			}
			diagonal, column[i+1] = column[i+1], next
		}
		last, inOrder := column[len(quoted)], 0 < end && end <= after && after <= at
		if last.cost < best.cost || last.cost == best.cost && inOrder {
			best, end = last, at+1
		}
	}
	if end == 0 {
		return Passage{}
	}
	return Passage{
		First: t.lines[min(best.start, end-1)], Last: t.lines[end-1], End: end,
		Found: 3*best.cost <= len(quoted), Resembles: 3*best.cost <= 2*len(quoted),
	}
}
