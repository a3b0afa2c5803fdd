package engine

import (
	"archive/zip"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

//go:embed python/*.py
var scripts embed.FS

// installedSize is what build writes, in bytes, rounded up.
const installedSize = 750e6

func build(ctx context.Context, python string, pins []pin, from, to string) error {
	library, model := filepath.Join(to, libraryDir), filepath.Join(to, modelDir)
	own, _ := fs.Sub(scripts, "python") // the name is valid
	tokens, err := os.ReadFile(filepath.Join(from, "tokenizer.json"))
	err = errors.Join(err, os.MkdirAll(model, 0o755), os.CopyFS(library, own),
		os.Symlink(python, filepath.Join(to, pythonLink)),
		os.WriteFile(filepath.Join(model, "tokenizer.json"), tokens, 0o644))
	for _, p := range pins {
		if err == nil && strings.HasSuffix(p.name(), ".whl") {
			err = unzip(filepath.Join(from, p.name()), library)
		}
	}
	if err != nil {
		return err
	}
	output, err := command(ctx, to, "convert.py", filepath.Join(from, "model.safetensors"), model).CombinedOutput()
	if err != nil {
		return fmt.Errorf("convert the model: %w\n%s", err, output)
	}
	w, err := startWorker(ctx, to)
	if err != nil {
		return err
	}
	defer w.stop()
	_, err = w.transcribe(make([]byte, sampleSize*sampleRate), "")
	return err
}

func unzip(file, dir string) error {
	archive, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer archive.Close()
	return os.CopyFS(dir, archive)
}
