package gguf

import (
	"encoding/json"
	"fmt"
	"slices"
)

// llama.cpp's types of tokens. It omits control tokens from its output, and never splits user-defined ones.
const normalToken, controlToken, userDefinedToken = 1, 3, 4

// readTokenizer returns the metadata for a byte-level BPE tokenizer with Llama 3's rules, and size tokens.
func readTokenizer(data []byte, size int) ([]field, error) {
	var file struct {
		Added []struct {
			ID      int
			Content string
			Special bool
		} `json:"added_tokens"`
		Model struct {
			Vocab  map[string]int
			Merges [][2]string
		}
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, err
	}
	tokens, kinds := make([]string, size), make([]int32, size)
	set := func(id int, token string, kind int32) {
		if 0 <= id && id < size {
			tokens[id], kinds[id] = token, kind
		}
	}
	for token, id := range file.Model.Vocab {
		set(id, token, normalToken)
	}
	for _, added := range file.Added {
		kind := int32(userDefinedToken)
		if added.Special {
			kind = controlToken
		}
		set(added.ID, added.Content, kind)
	}
	if id := slices.Index(kinds, 0); id >= 0 {
		return nil, fmt.Errorf("token %d is missing", id)
	}
	merges := make([]string, len(file.Model.Merges))
	for i, pair := range file.Model.Merges {
		merges[i] = pair[0] + " " + pair[1]
	}
	return []field{
		{"tokenizer.ggml.model", "gpt2"},
		{"tokenizer.ggml.pre", "llama-bpe"},
		{"tokenizer.ggml.add_bos_token", false}, // unlike Llama 3
		{"tokenizer.ggml.tokens", tokens},
		{"tokenizer.ggml.token_type", kinds},
		{"tokenizer.ggml.merges", merges},
	}, nil
}
