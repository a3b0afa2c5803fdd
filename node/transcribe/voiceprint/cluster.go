package voiceprint

import (
	"cmp"
	"math"
	"slices"

	transcribepb "maille/proto/transcribe"
)

// The first five values were chosen on the training excerpts of the AMI Meeting Corpus. Durations are in seconds.
const (
	// minSimilarity is the least mean similarity of two groups with the same voice.
	minSimilarity = 0.9
	// A voice print of noiseDuration is half noise, which lowers its similarity to any other. newSample corrects that.
	noiseDuration = 0.6
	// segmentationWeight is added to the similarity of two turns of an utterance that seem to have the same speaker,
	// and subtracted for those that do not.
	segmentationWeight = 0.2
	// A shorter turn than minDuration cannot start a voice, and a longer one than maxDuration counts no more.
	minDuration, maxDuration = 0.6, 4

	// A voice needs minShare of the speech, or minVoiceDuration. Otherwise each cough of a long meeting would get one.
	minShare, minVoiceDuration = 0.02, 6
	// batchSize turns at a time are merged with the maxGroups largest groups so far, which keeps the cost linear.
	batchSize, maxGroups = 192, 64
	dimensions           = 256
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
	if len(p.GetEmbedding()) != dimensions {
		return s, false
	}
	s = sample{weight: min(float64(p.DurationMs)/1000, maxDuration), utterance: utterance, speaker: p.Speaker}
	for i, x := range p.Embedding {
		s.sum[i] = float64(x)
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
	samples []sample
	groups  []*group
}

// cluster returns a voice for each sample. The samples of an utterance must be adjacent.
func cluster(samples []sample) []int {
	c := clustering{samples: samples}
	var total float64
	for i, s := range samples {
		total += s.weight
		if s.weight >= minDuration {
			c.groups = append(c.groups, &group{sum: s.sum, weight: s.weight, members: []int{i}})
		}
		if len(c.groups) == maxGroups+batchSize || i == len(samples)-1 {
			c.merge()
		}
	}
	least := min(minShare*total, minVoiceDuration)
	c.groups = slices.DeleteFunc(c.groups, func(g *group) bool { return g.weight < least })
	return c.assign()
}

// membership returns the index of each sample's group, or -1.
func (c *clustering) membership() []int {
	groupOf := slices.Repeat([]int{-1}, len(c.samples))
	for g, group := range c.groups {
		for _, i := range group.members {
			groupOf[i] = g
		}
	}
	return groupOf
}

// addHints adds what the segmentation says about sample i to its summed similarities with the groups.
func (c *clustering) addHints(sums []float64, i int, groupOf []int) {
	s := &c.samples[i]
	for _, step := range []int{-1, 1} {
		for j := i + step; j >= 0 && j < len(c.samples) && c.samples[j].utterance == s.utterance; j += step {
			hint := segmentationWeight * s.weight * c.samples[j].weight
			if c.samples[j].speaker != s.speaker {
				hint = -hint
			}
			if groupOf[j] >= 0 {
				sums[groupOf[j]] += hint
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
	best := minSimilarity
	for b, h := range c.groups {
		for a, g := range c.groups[:b] {
			if g != nil && h != nil && sums[a][b] > best*g.weight*h.weight {
				first, second, best = a, b, sums[a][b]/(g.weight*h.weight)
			}
		}
	}
	return first, second
}

// assign gives each sample without a group the most similar one.
func (c *clustering) assign() []int {
	groupOf := c.membership()
	voices, sums := make([]int, len(c.samples)), make([]float64, len(c.groups))
	for i := range c.samples {
		if groupOf[i] >= 0 {
			voices[i] = groupOf[i]
			continue
		}
		for a, g := range c.groups {
			sums[a] = c.samples[i].sum.dot(&g.sum)
		}
		c.addHints(sums, i, groupOf)
		for a, g := range c.groups {
			if sums[a]/g.weight > sums[voices[i]]/c.groups[voices[i]].weight {
				voices[i] = a
			}
		}
	}
	return voices
}
