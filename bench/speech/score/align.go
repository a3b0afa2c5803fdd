package score

import "slices"

// Match holds the indexes of a word that two texts share.
type Match struct{ A, B int }

// alignment is a shortest sequence of edits from a text a to a text b.
type alignment struct {
	matches []Match
	// errors counts for each word of a its substitution or deletion, and the insertions after it. Insertions at the
	// start count for the first word.
	errors []int
}

// costs returns the edit distance between each prefix of a and each prefix of b.
func costs(a, b []string) [][]int32 {
	cost := make([][]int32, len(a)+1)
	for i := range cost {
		cost[i] = make([]int32, len(b)+1)
		for j := range cost[i] {
			switch {
			case i == 0 || j == 0:
				cost[i][j] = int32(i + j)
			case a[i-1] == b[j-1]:
				cost[i][j] = cost[i-1][j-1]
			default:
				cost[i][j] = 1 + min(cost[i-1][j-1], cost[i-1][j], cost[i][j-1])
			}
		}
	}
	return cost
}

// trace takes the costs of a and of b, or of a text that starts with b.
func trace(cost [][]int32, a, b []string) alignment {
	result := alignment{errors: make([]int, len(a))}
	for i, j := len(a), len(b); len(a) > 0 && i+j > 0; {
		word := max(i-1, 0)
		switch {
		case i > 0 && j > 0 && a[i-1] == b[j-1]:
			i, j = i-1, j-1
			result.matches = append(result.matches, Match{i, j})
			continue
		case i > 0 && j > 0 && cost[i][j] > cost[i-1][j-1]:
			i, j = i-1, j-1
		case i > 0 && cost[i][j] > cost[i-1][j]:
			i--
		default:
			j--
		}
		result.errors[word]++
	}
	slices.Reverse(result.matches)
	return result
}

// Distance returns the number of substitutions, insertions and deletions that turn a into b.
func Distance(a, b []string) int { return int(costs(a, b)[len(a)][len(b)]) }

// Matches returns the words that a and b have in common, in their alignment with the fewest edits.
func Matches(a, b []string) []Match { return trace(costs(a, b), a, b).matches }

// Anchors returns the matches that are next to another one, because a lone "the" may match anywhere.
func Anchors(a, b []string) (anchors []Match) {
	matches := Matches(a, b)
	follows := func(i int) bool {
		return i > 0 && i < len(matches) && matches[i] == Match{matches[i-1].A + 1, matches[i-1].B + 1}
	}
	for i, m := range matches {
		if follows(i) || follows(i+1) {
			anchors = append(anchors, m)
		}
	}
	return anchors
}

// Errors aligns a text with consecutive references, and returns the word errors in each. It needs no times, so it
// treats subtitles and transcripts alike. If the speech continues after the last reference, the rest of the text is
// ignored.
func Errors(references [][]string, text []string, continues bool) []int {
	said := slices.Concat(references...)
	cost := costs(said, text)
	if continues {
		last := cost[len(said)]
		text = text[:slices.Index(last, slices.Min(last))]
	}
	perWord, errors := trace(cost, said, text).errors, make([]int, len(references))
	for i, reference := range references {
		for _, n := range perWord[:len(reference)] {
			errors[i] += n
		}
		perWord = perWord[len(reference):]
	}
	return errors
}

// Latencies returns the sorted delays from speech to display, for the words that Anchors finds in both.
func Latencies(said, shown Timed) (latencies []float64) {
	for _, m := range Anchors(said.Words, shown.Words) {
		latencies = append(latencies, shown.Times[m.B]-said.Times[m.A])
	}
	slices.Sort(latencies)
	return latencies
}
