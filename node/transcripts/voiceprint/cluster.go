package voiceprint

import (
	"cmp"
	"math"
	"slices"

	transcribepb "maille/proto/transcribe"
)

// The similarities and costs were chosen on the training excerpts of the AMI Meeting Corpus. Durations are in seconds.
const (
	// Two groups have the same voice if their mean similarity reaches minSimilarity, and is at most maxSimilarityDrop
	// below that of one speaker's consecutive turns.
	minSimilarity, maxSimilarityDrop = 0.8, 0.17
	// priorWeight is that of about three pairs of turns. It keeps a few pairs from raising the threshold much.
	priorWeight = 6
	// A voice print of noiseDuration is half noise, which lowers its similarity to any other. newSample corrects
	// that.
	noiseDuration = 0.6
	// These are added to the similarity of two turns of an utterance. The segmentation often misses a change of
	// speaker, and rarely invents one.
	sameSpeakerHint, otherSpeakerHint = 0.05, -0.2
	// A change of voice must gain this much similarity times duration: where the segmentation found no change, and
	// between two utterances.
	changeCost, pauseChangeCost = 0.15, 0.05
	// A shorter turn than minPrintDuration cannot start a voice.
	minPrintDuration = 0.3

	// A voice needs minVoiceShare of the speech, within these limits. Otherwise each cough of a long meeting would get
	// one.
	minVoiceShare, minVoiceDuration, ampleVoiceDuration = 0.02, 1, 6
	// batchSize turns at a time are merged with the maxGroups largest groups so far, which keeps the cost linear.
	batchSize, maxGroups = 192, 64
	// dimensions are those of the engine's two speaker encoders. A byte holds two, as signed numbers.
	dimensions = 256 + 320
)

type vector [dimensions]float64

func (v *vector) dot(w *vector) (sum float64) {
	for i, x := range v {
		sum += x * w[i]
	}
	return sum
}

// sample is the voice print of one turn.
type sample struct {
	sum       vector // its direction, times its weight
	weight    float64
	utterance int
	speaker   uint32
}

// newSample returns false for a voice print that is absent or invalid.
func newSample(p *transcribepb.VoicePrint, utterance int) (s sample, ok bool) {
	if len(p.GetEmbedding()) != dimensions/2 {
		return s, false
	}
	s = sample{weight: float64(p.DurationMs) / 1000, utterance: utterance, speaker: p.Speaker}
	for i, x := range p.Embedding {
		s.sum[2*i], s.sum[2*i+1] = float64(int8(x)>>4), float64(int8(x<<4)>>4)
	}
	scale := math.Sqrt(s.weight * (s.weight + noiseDuration) / s.sum.dot(&s.sum))
	for i := range s.sum {
		s.sum[i] *= scale
	}
	return s, scale > 0 && !math.IsInf(scale, 0)
}

// group is the samples of one presumed voice.
type group struct {
	sum     vector
	weight  float64
	members []int // indices of samples
}

// clustering is average-linkage agglomerative clustering, weighted by duration.
type clustering struct {
	samples   []sample
	groups    []*group
	threshold float64
}

// thresholdOf returns the least mean similarity of two groups with the same voice. It depends on the microphone: in
// clear audio, all voice prints are more alike, including those of different speakers.
func thresholdOf(samples []sample) float64 {
	sum, weight := priorWeight*(minSimilarity+maxSimilarityDrop), float64(priorWeight)
	for i := 1; i < len(samples); i++ {
		a, b := &samples[i-1], &samples[i]
		if a.utterance == b.utterance && a.speaker == b.speaker {
			sum, weight = sum+a.sum.dot(&b.sum), weight+a.weight*b.weight
		}
	}
	return max(minSimilarity, sum/weight-maxSimilarityDrop)
}

// cluster returns a voice for each sample. The samples of an utterance must be adjacent.
func cluster(samples []sample) []int {
	c := clustering{samples: samples, threshold: thresholdOf(samples)}
	var total float64
	for i, s := range samples {
		total += s.weight
		if s.weight >= minPrintDuration {
			c.groups = append(c.groups, &group{sum: s.sum, weight: s.weight, members: []int{i}})
		}
		if len(c.groups) == maxGroups+batchSize || i == len(samples)-1 {
			c.merge()
		}
	}
	least := min(max(minVoiceShare*total, minVoiceDuration), ampleVoiceDuration)
	c.groups = slices.DeleteFunc(c.groups, func(g *group) bool { return g.weight < least })
	return c.assign()
}

// membership returns the index of each sample's group, or -1.
func (c *clustering) membership() []int {
	groupOf := slices.Repeat([]int{-1}, len(c.samples))
	for a, g := range c.groups {
		for _, i := range g.members {
			groupOf[i] = a
		}
	}
	return groupOf
}

// addHints adds what the segmentation says about sample i to its summed similarities with the groups.
func (c *clustering) addHints(sums []float64, i int, groupOf []int) {
	s := &c.samples[i]
	for _, step := range []int{-1, 1} {
		for j := i + step; j >= 0 && j < len(c.samples) && c.samples[j].utterance == s.utterance; j += step {
			hint := sameSpeakerHint
			if c.samples[j].speaker != s.speaker {
				hint = otherSpeakerHint
			}
			if groupOf[j] >= 0 {
				sums[groupOf[j]] += hint * s.weight * c.samples[j].weight
			}
		}
	}
}

// merge joins the most similar groups until none are alike, and keeps the largest.
func (c *clustering) merge() {
	groupOf, sums := c.membership(), make([][]float64, len(c.groups)) // summed over all pairs of members
	for a, g := range c.groups {
		for _, h := range c.groups {
			sums[a] = append(sums[a], g.sum.dot(&h.sum))
		}
		for _, i := range g.members {
			c.addHints(sums[a], i, groupOf)
		}
	}
	for a, b := c.closest(sums); a != b; a, b = c.closest(sums) {
		g, h := c.groups[a], c.groups[b]
		g.weight, g.members, c.groups[b] = g.weight+h.weight, append(g.members, h.members...), nil
		for i, x := range h.sum {
			g.sum[i] += x
		}
		for other := range sums {
			sums[a][other] += sums[b][other]
			sums[other][a] = sums[a][other]
		}
	}
	c.groups = slices.DeleteFunc(c.groups, func(g *group) bool { return g == nil })
	slices.SortStableFunc(c.groups, func(g, h *group) int { return cmp.Compare(h.weight, g.weight) })
	c.groups = c.groups[:min(len(c.groups), maxGroups)]
}

// closest returns the same index twice if no two groups have the same voice.
func (c *clustering) closest(sums [][]float64) (first, second int) {
	best := c.threshold
	for b, h := range c.groups {
		for a, g := range c.groups[:b] {
			if g != nil && h != nil && sums[a][b] > best*g.weight*h.weight {
				first, second, best = a, b, sums[a][b]/(g.weight*h.weight)
			}
		}
	}
	return first, second
}

// fits returns the mean similarity of sample i with each group, times its weight.
func (c *clustering) fits(i int, groupOf []int) []float64 {
	s, sums := &c.samples[i], make([]float64, len(c.groups))
	c.addHints(sums, i, groupOf)
	if own := groupOf[i]; own >= 0 { // its similarity with itself is no evidence
		sums[own] += c.threshold*s.weight*s.weight - s.sum.dot(&s.sum)
	}
	for a, g := range c.groups {
		sums[a] = (sums[a] + s.sum.dot(&g.sum)) / g.weight
	}
	return sums
}

// costBefore returns the cost of a change of voice between sample i and the previous one.
func (c *clustering) costBefore(i int) float64 {
	switch s := &c.samples[i]; {
	case i == 0 || c.samples[i-1].utterance != s.utterance:
		return pauseChangeCost
	case c.samples[i-1].speaker == s.speaker:
		return changeCost
	}
	return 0
}

// assign returns the best sequence of groups (the Viterbi algorithm), so that one doubtful voice print does not split a
// sentence.
func (c *clustering) assign() []int {
	groupOf, voices := c.membership(), make([]int, len(c.samples))
	if len(c.groups) == 0 {
		return voices
	}
	totals := make([]float64, len(c.groups)) // of the best sequence that ends in each group
	previous := make([][maxGroups]uint8, len(c.samples))
	best := 0
	for i := range c.samples {
		changed := totals[best] - c.costBefore(i)
		for a, fit := range c.fits(i, groupOf) {
			previous[i][a] = uint8(a)
			if changed > totals[a] {
				totals[a], previous[i][a] = changed, uint8(best)
			}
			totals[a] += fit
		}
		best = slices.Index(totals, slices.Max(totals))
	}
	for i := range slices.Backward(voices) {
		voices[i], best = best, int(previous[i][best])
	}
	return voices
}
