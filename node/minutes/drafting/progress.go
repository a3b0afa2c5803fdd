package drafting

import (
	"math"
	"unicode"
)

// Stage is a step of Write. The values appear in JSON.
type Stage string

const (
	Notes          Stage = "notes"
	Reconciliation Stage = "reconciliation"
	Summary        Stage = "summary"
)

// Progress says how far Write is. It contains nothing that was said.
type Progress struct {
	Stage Stage `json:"stage"`
	// Part is the part of the transcript that is being read, from 1, or else the last one. Parts is an estimate.
	Part  int `json:"part"`
	Parts int `json:"parts"`
	// Words counts the words of all answers so far, including the model's thoughts and the keys of its JSON.
	Words int `json:"words"`
	// Waiting means that the current request has no answer yet.
	Waiting bool `json:"waiting"`
}

// startPart notes the part of the transcript that the next request is for, and how many tokens follow it.
func (w *writer) startPart(part int, remainingTokens float64) {
	if w.progress.Stage == Notes {
		w.progress.Part, w.progress.Parts = part, part+int(math.Ceil(remainingTokens/float64(w.partTokens)))
	}
}

func (w *writer) report(waiting bool, words int) {
	changed := waiting || w.progress.Waiting || words != w.progress.Words
	w.progress.Waiting, w.progress.Words = waiting, words
	if changed && w.client.report != nil {
		w.client.report(w.progress)
	}
}

// wordCounter counts the words of a text that arrives in fragments.
type wordCounter struct {
	count  int
	inWord bool
}

func (c *wordCounter) add(fragment string) {
	for _, r := range fragment {
		isLetter := unicode.IsLetter(r)
		if isLetter && !c.inWord {
			c.count++
		}
		c.inWord = isLetter
	}
}
