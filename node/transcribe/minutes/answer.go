package minutes

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"maille/node/transcribe/plaintext"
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
}

// item is a decision or an action.
type item struct{ Time, Text string }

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
			if text, _ := value.(string); strings.EqualFold(key, "time") {
				it.Time = text
			} else if text != "" {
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
		if n.Summary = plaintext.Line(n.Summary, maxSummaryLength*utf8.UTFMax); err == nil && t.answered(n) {
			n.Decisions, n.Actions = cleanItems(n.Decisions), cleanItems(n.Actions)
			return n, nil
		}
		answer = answer[start+1:]
	}
	return notes{}, errFormat
}

func cleanItems(items []item) (clean []item) {
	for _, it := range items[:min(len(items), maxItems)] {
		if it.Text = plaintext.Line(it.Text, maxItemLength*utf8.UTFMax); it.Text != "" {
			clean = append(clean, it)
		}
	}
	return clean
}
