package gguf

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"
)

const (
	tinyConfig    = `{"model_type":"smollm3","num_attention_heads":2,"num_key_value_heads":1,"vocab_size":2}`
	tinyTokenizer = `{"added_tokens":[{"id":1,"content":"<end>","special":true}],"model":{"vocab":{"a":0}}}`
	tinyHeader    = `{"__metadata__":{"format":"pt"},
		"model.layers.0.self_attn.k_proj.weight":{"dtype":"BF16","shape":[8,1],"data_offsets":[0,16]},
		"model.layers.0.self_attn.q_proj.weight":{"dtype":"BF16","shape":[8,1],"data_offsets":[0,16]},
		"model.layers.0.self_attn.v_proj.weight":{"dtype":"BF16","shape":[8,1],"data_offsets":[0,16]},
		"model.norm.weight":{"dtype":"BF16","shape":[2],"data_offsets":[16,20]}}`
	// tinyWeights has two characters for each element.
	tinyWeights = "0011223344556677abcd"
)

func tinyCheckpoint(config, tokenizer, header, weights string) Checkpoint {
	shard := append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header+weights...)
	return Checkpoint{
		Config: []byte(config), Tokenizer: []byte(tokenizer), Shards: []io.ReaderAt{bytes.NewReader(shard)},
	}
}

func TestConvert(t *testing.T) {
	var out bytes.Buffer
	if err := Convert(&out, tinyCheckpoint(tinyConfig, tinyTokenizer, tinyHeader, tinyWeights)); err != nil {
		t.Fatal(err)
	}
	file := out.String()
	if !strings.HasPrefix(file, "GGUF\x03\x00\x00\x00\x04") || len(file)%alignment != 0 {
		t.Fatalf("the file has %d bytes, and starts with %.16q", len(file), file)
	}
	data := file[len(file)-4*alignment:]
	for i, want := range []struct {
		name, data string
		entry      []any // the number of dimensions, the dimensions from the innermost, and the type
	}{
		{"blk.0.attn_k.weight", "0044115522663377", []any{uint32(2), []uint64{1, 8}, uint32(30)}},
		{"blk.0.attn_q.weight", "0022113344665577", []any{uint32(2), []uint64{1, 8}, uint32(30)}},
		{"blk.0.attn_v.weight", "0011223344556677", []any{uint32(2), []uint64{1, 8}, uint32(30)}},
		{"output_norm.weight", "\x00\x00ab\x00\x00cd", []any{uint32(1), []uint64{2}, uint32(0)}},
	} {
		entry := []byte(want.name)
		for _, value := range append(want.entry, uint64(i*alignment)) {
			entry, _ = binary.Append(entry, binary.LittleEndian, value)
		}
		if !strings.Contains(file, string(entry)) {
			t.Errorf("the header lacks %q", entry)
		}
		if got := strings.TrimRight(data[i*alignment:][:alignment], "\x00"); got != want.data {
			t.Errorf("%s is %q, want %q", want.name, got, want.data)
		}
	}
}

func TestConvertRefusesBadInput(t *testing.T) {
	hugeHeader := tinyCheckpoint(tinyConfig, tinyTokenizer, "", "")
	hugeHeader.Shards[0] = strings.NewReader("not a safetensors file")
	changed := func(before, after string) Checkpoint {
		r := strings.NewReplacer(before, after)
		return tinyCheckpoint(r.Replace(tinyConfig), tinyTokenizer, r.Replace(tinyHeader), r.Replace(tinyWeights))
	}
	for want, checkpoint := range map[string]Checkpoint{
		"its header has":     hugeHeader,
		`the type "llama"`:   changed("smollm3", "llama"),
		"token 2 is missing": changed(`"vocab_size":2`, `"vocab_size":3`),
		"is not in bfloat16": changed("BF16", "F16"),
		"EOF":                changed("abcd", "ab"),
		"into 0 heads":       changed(`"num_attention_heads":2`, `"num_attention_heads":0`),
		"into 3 heads":       changed(`"num_key_value_heads":1`, `"num_key_value_heads":3`),
	} {
		if err := Convert(io.Discard, checkpoint); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
