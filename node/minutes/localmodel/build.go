package localmodel

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"maille/node/models/endpoint"
	"maille/node/models/gguf"
)

// selfTestTimeout allows for a machine that has little spare CPU time. An idle one needs under a minute.
const selfTestTimeout = 15 * time.Minute

// probe finds what no check before it can see, such as a system without glibc or a noexec mount.
func probe(ctx context.Context, from, to string) error {
	if err := unpackRuntime(from, to); err != nil {
		return err
	}
	err := run(ctx, to, serverProgram, "--version")
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%s cannot be run in %s; choose a directory on a file system without the noexec option "+
			"with --dir", serverProgram, filepath.Dir(to))
	case err != nil:
		return fmt.Errorf("the runtime does not work on this system (%w); it needs glibc 2.17, so %s", err,
			Product.Alternative)
	}
	return nil
}

func build(ctx context.Context, out io.Writer, from, to string) error {
	fmt.Fprintf(out, "Converting the model; the result takes %.0f MB in %s\n", (runtimeSize+quantisedSize)/1e6,
		filepath.Dir(to))
	if err := unpackRuntime(from, to); err != nil {
		return err
	}
	const unquantised = "unquantised.gguf"
	if err := convert(ctx, from, filepath.Join(to, unquantised)); err != nil {
		return fmt.Errorf("convert the model: %w", err)
	}
	fmt.Fprintf(out, "Quantising it to %s with spare CPU time, which takes a few minutes\n", quantisation)
	err := run(ctx, to, quantiserProgram, unquantised, modelFile, quantisation, strconv.Itoa(threads()))
	if err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(to, unquantised)); err != nil {
		return err
	}
	fmt.Fprintln(out, "Asking it a question")
	return selfTest(ctx, to)
}

func unpackRuntime(from, to string) error {
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(to)
	if err != nil {
		return err
	}
	defer root.Close()
	for _, p := range pinsNamed("*.conda") {
		if err := unpack(filepath.Join(from, p.Name()), runtimeFiles, root); err != nil {
			return fmt.Errorf("unpack %s: %w", p.Name(), err)
		}
	}
	// llama.cpp asks for GCC's OpenMP library, whose interface LLVM's also has.
	return root.Symlink("libomp.so", "lib/libgomp.so.1")
}

func convert(ctx context.Context, from, to string) (err error) {
	var checkpoint gguf.Checkpoint
	for name, content := range map[string]*[]byte{
		"config.json": &checkpoint.Config, "tokenizer.json": &checkpoint.Tokenizer,
		"chat_template.jinja": &checkpoint.ChatTemplate,
	} {
		*content, err = os.ReadFile(filepath.Join(from, pinsNamed(name)[0].Name()))
		if err != nil {
			return err
		}
	}
	for _, p := range pinsNamed("*.safetensors") {
		shard, err := os.Open(filepath.Join(from, p.Name()))
		if err != nil {
			return err
		}
		defer shard.Close()
		checkpoint.Shards = append(checkpoint.Shards, shard)
	}
	file, err := os.Create(to)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	defer context.AfterFunc(ctx, func() { _ = file.Close() })() // the next write fails
	w := bufio.NewWriterSize(file, 1<<20)
	if err := gguf.Convert(w, checkpoint); err != nil {
		return err
	}
	return w.Flush()
}

// selfTest asks for a fact, because a wrongly converted model still answers.
func selfTest(ctx context.Context, files string) error {
	const question = `{"messages":[{"role":"user","content":"Quelle est la capitale de la France ?"}],` +
		`"max_tokens":12,"temperature":0}`
	ctx, cancel := context.WithTimeout(ctx, selfTestTimeout)
	defer cancel()
	r, err := open(ctx, files, slog.New(slog.DiscardHandler)) // Explain has the failures
	if err != nil {
		return err
	}
	defer r.Close()
	server, err := endpoint.New(serverURL, "", r.dial, "", "http")
	if err != nil {
		return err
	}
	defer server.Close()
	var answer struct{ Choices json.RawMessage }
	if err := server.Post(ctx, "/chat/completions", "application/json", []byte(question), &answer); err != nil {
		return fmt.Errorf("test the model: %w", r.Explain(err))
	}
	if !strings.Contains(string(answer.Choices), "Paris") {
		return fmt.Errorf("the model gave a wrong answer to a test question: %.300s", answer.Choices)
	}
	return nil
}
