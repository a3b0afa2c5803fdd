// Package gguf converts a SmolLM3 checkpoint from safetensors to GGUF, the file format of llama.cpp.
//
// It only renames and reorders the weights: llama.cpp has the model's graph. llama.cpp's own converter needs Python and
// PyTorch, and is not part of its packages.
package gguf

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// Checkpoint holds the files of a model's repository.
type Checkpoint struct {
	// These are config.json, tokenizer.json and chat_template.jinja.
	Config, Tokenizer, ChatTemplate []byte
	// Shards are the files *.safetensors.
	Shards []io.ReaderAt
}

type config struct {
	Type        string  `json:"model_type"`
	Layers      uint32  `json:"num_hidden_layers"`
	Context     uint32  `json:"max_position_embeddings"`
	Width       uint32  `json:"hidden_size"`
	FeedForward uint32  `json:"intermediate_size"`
	Heads       uint32  `json:"num_attention_heads"`
	KeyHeads    uint32  `json:"num_key_value_heads"`
	RopeBase    float32 `json:"rope_theta"`
	Epsilon     float32 `json:"rms_norm_eps"`
	Vocabulary  int     `json:"vocab_size"`
	BOS         uint32  `json:"bos_token_id"`
	EOS         uint32  `json:"eos_token_id"`
	Padding     uint32  `json:"pad_token_id"`
}

const architecture = "smollm3"

// tensorNames maps the parts of the checkpoint's names to llama.cpp's.
var tensorNames = strings.NewReplacer(
	"model.embed_tokens", "token_embd", "model.norm", "output_norm", "model.layers", "blk",
	"input_layernorm", "attn_norm", "post_attention_layernorm", "ffn_norm",
	"self_attn.q_proj", "attn_q", "self_attn.k_proj", "attn_k", "self_attn.v_proj", "attn_v",
	"self_attn.o_proj", "attn_output",
	"mlp.gate_proj", "ffn_gate", "mlp.up_proj", "ffn_up", "mlp.down_proj", "ffn_down",
)

// Convert writes the checkpoint to w without loss. The result is about as large as the shards.
func Convert(w io.Writer, from Checkpoint) error {
	var c config
	if err := json.Unmarshal(from.Config, &c); err != nil {
		return fmt.Errorf("read config.json: %w", err)
	}
	if c.Type != architecture {
		return fmt.Errorf("the model has the type %q instead of %q", c.Type, architecture)
	}
	vocabulary, err := readTokenizer(from.Tokenizer, c.Vocabulary)
	if err != nil {
		return fmt.Errorf("read tokenizer.json: %w", err)
	}
	all := make(map[string]weights)
	for _, shard := range from.Shards {
		tensors, err := readSafetensors(shard)
		if err != nil {
			return fmt.Errorf("read a safetensors file: %w", err)
		}
		maps.Copy(all, tensors)
	}
	var tensors []tensor
	for _, name := range slices.Sorted(maps.Keys(all)) {
		tensors = append(tensors, c.tensor(tensorNames.Replace(name), all[name]))
	}
	return writeFile(w, slices.Concat(c.fields(), vocabulary, []field{
		{"tokenizer.chat_template", string(from.ChatTemplate)},
	}), tensors)
}

func (c config) fields() []field {
	return []field{
		{"general.architecture", architecture},
		{architecture + ".block_count", c.Layers},
		{architecture + ".context_length", c.Context},
		{architecture + ".embedding_length", c.Width},
		{architecture + ".feed_forward_length", c.FeedForward},
		{architecture + ".attention.head_count", c.Heads},
		{architecture + ".attention.head_count_kv", c.KeyHeads},
		{architecture + ".attention.layer_norm_rms_epsilon", c.Epsilon},
		{architecture + ".rope.freq_base", c.RopeBase},
		{"tokenizer.ggml.bos_token_id", c.BOS},
		{"tokenizer.ggml.eos_token_id", c.EOS},
		{"tokenizer.ggml.padding_token_id", c.Padding},
	}
}

func (c config) tensor(name string, from weights) tensor {
	t := tensor{name: name, shape: from.shape, kind: bfloat16Tensor, size: from.data.Size()}
	var transform func([]byte) ([]byte, error)
	switch {
	case len(from.shape) == 1: // llama.cpp multiplies by a normalisation's weights in float32
		t.kind, t.size, transform = float32Tensor, float32Size*from.shape[0], widen
	case strings.Contains(name, ".attn_q."):
		transform = func(data []byte) ([]byte, error) { return pairRows(data, int(from.shape[0]), int(c.Heads)) }
	case strings.Contains(name, ".attn_k."):
		transform = func(data []byte) ([]byte, error) { return pairRows(data, int(from.shape[0]), int(c.KeyHeads)) }
	}
	t.write = func(w io.Writer) error {
		if transform == nil { // the largest tensor has 525 MB
			_, err := io.CopyN(w, from.data, t.size)
			return err
		}
		data := make([]byte, from.data.Size())
		if _, err := io.ReadFull(from.data, data); err != nil {
			return err
		}
		data, err := transform(data)
		if err != nil {
			return fmt.Errorf("tensor %s: %w", name, err)
		}
		_, err = w.Write(data)
		return err
	}
	return t
}

// widen converts bfloat16 to float32, of which it is the upper half.
func widen(data []byte) (wide []byte, _ error) {
	for value := range slices.Chunk(data, bfloat16Size) {
		wide = append(wide, 0, 0, value[0], value[1])
	}
	return wide, nil
}

// pairRows interleaves the two halves of each attention head. The rotary position embedding of Transformers pairs a
// row with the one half a head later, and that of llama.cpp pairs neighbours.
func pairRows(data []byte, rows, heads int) ([]byte, error) {
	if heads == 0 || len(data) == 0 || rows%(2*heads) != 0 {
		return nil, fmt.Errorf("its %d rows cannot be divided into %d heads", rows, heads)
	}
	paired, rowSize := make([]byte, 0, len(data)), len(data)/rows
	for head := range slices.Chunk(data, len(data)/heads) {
		first, second := head[:len(head)/2], head[len(head)/2:]
		for at := 0; at < len(first); at += rowSize {
			paired = append(append(paired, first[at:at+rowSize]...), second[at:at+rowSize]...)
		}
	}
	return paired, nil
}
