package drafting

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"maille/node/document"
)

// maxCandidates limits the opening braces at which an answer is parsed.
const maxCandidates = 32

// content is the text of a message. Mistral's reasoning models send a list of chunks instead, which includes their thoughts.
type content string

func (c *content) UnmarshalJSON(data []byte) error {
	var chunks []struct{ Type, Text string }
	if json.Unmarshal(data, &chunks) != nil {
		return json.Unmarshal(data, (*string)(c))
	}
	var text strings.Builder
	for _, chunk := range chunks {
		if chunk.Type == "text" {
			text.WriteString(chunk.Text)
		}
	}
	*c = content(text.String())
	return nil
}

// notes is the model's answer to any task.
type notes struct {
	Language, Summary  string
	Decisions, Actions []item
	Replaced           []replacement
	// Text and Owner answer a guide's question about one decision or task.
	Text, Owner string
	// Answer is that to a closed question.
	Answer string
}

// item is a decision or an action.
type item struct{ Quote, Text string }

// itemKeys orders the keys that models invent when their server ignores the schema.
var itemKeys = []string{"text", "decision", "action", "task", "description", "owner", "assignee"}

func (it *item) UnmarshalJSON(data []byte) error {
	var fields map[string]any
	if json.Unmarshal(data, &fields) != nil {
		return json.Unmarshal(data, &it.Text)
	}
	var parts []string
	for _, key := range slices.Concat(itemKeys, slices.Sorted(maps.Keys(fields))) {
		values, isList := fields[key].([]any)
		if !isList {
			values = []any{fields[key]}
		}
		for _, value := range values {
			if text, _ := value.(string); strings.EqualFold(key, "quote") {
				it.Quote = text
			} else if text != "" && !strings.EqualFold(key, "time") {
				parts = append(parts, text)
			}
		}
		delete(fields, key)
	}
	it.Text = strings.Join(parts, ", ")
	return nil
}

// parse finds the JSON object in an answer. Without a schema, models surround it with thoughts, prose or a code fence.
func (t task) parse(answer string) (notes, error) {
	for _, tags := range [][2]string{{"<think>", "</think>"}, {"[THINK]", "[/THINK]"}} {
		// The opening tag may be part of the prompt template.
		if _, after, closed := strings.Cut(answer, tags[1]); closed || strings.HasPrefix(strings.TrimSpace(answer), tags[0]) {
			answer = after
		}
	}
	for range maxCandidates {
		start := strings.IndexByte(answer, '{')
		if start < 0 {
			break
		}
		var n notes
		err := json.NewDecoder(strings.NewReader(answer[start:])).Decode(&n)
		n.Summary = document.Line(n.Summary, maxSummaryLength*utf8.UTFMax)
		n.Text, n.Owner = document.Line(n.Text, maxItemLength*utf8.UTFMax), document.Line(n.Owner, maxNameSize)
		if err == nil && t.answered(n) {
			n.Decisions, n.Actions = cleanItems(n.Decisions), cleanItems(n.Actions)
			return n, nil
		}
		answer = answer[start+1:]
	}
	return notes{}, errFormat
}

// check rejects an answer that repeats itself, and one whose list the schema may have cut off.
func (n notes) check() error {
	const repeatLimit, phraseWords = 3, 6
	counts, most := make(map[string]int), 0
	count := func(key string) {
		counts[key]++
		most = max(most, counts[key])
	}
	for kind, items := range [][]item{n.Decisions, n.Actions} {
		for _, it := range items {
			count(fmt.Sprint(kind, strings.ToLower(it.Text)))
		}
	}
	words := strings.Fields(strings.ToLower(n.Summary))
	for i := range max(len(words)-phraseWords+1, 0) {
		count(" " + strings.Join(words[i:i+phraseWords], " "))
	}
	switch longest := max(len(n.Decisions), len(n.Actions), len(n.Replaced)); {
	case most > repeatLimit:
		return errLoop
	case longest >= maxItems:
		return errFull
	}
	return nil
}

func cleanItems(items []item) (clean []item) {
	for _, it := range items {
		it.Quote = document.Line(it.Quote, maxItemLength*utf8.UTFMax)
		if it.Text = document.Line(it.Text, maxItemLength*utf8.UTFMax); it.Text != "" {
			clean = append(clean, it)
		}
	}
	return clean
}
