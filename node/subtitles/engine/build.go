package engine

import (
	"archive/zip"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"maille/node/models/installer"
	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
)

//go:embed python/*.py
var scripts embed.FS

// installedSize is what build writes, in bytes, rounded up.
const installedSize = 1950e6

func build(ctx context.Context, python string, pins []installer.Pin, from, to string) error {
	library, model := filepath.Join(to, libraryDir), filepath.Join(to, modelDir)
	own, _ := fs.Sub(scripts, "python") // the name is valid
	err := errors.Join(os.MkdirAll(model, 0o755), os.CopyFS(library, own),
		os.Symlink(python, filepath.Join(to, pythonLink)))
	for _, p := range wheels(pins) {
		if err == nil {
			err = unzip(filepath.Join(from, p.Name()), library)
		}
	}
	if err != nil {
		return err
	}
	output, err := command(ctx, to, "convert.py", from, model).CombinedOutput()
	if err != nil {
		return fmt.Errorf("convert the model: %w\n%s", err, output)
	}
	return selfTest(ctx, to)
}

// selfTest runs all models. It needs real speech, because the worker does not transcribe anything else.
func selfTest(ctx context.Context, dir string) error {
	pcm, err := TestSentence(sampleRate)
	if err != nil {
		return err
	}
	w, err := startWorker(ctx, dir)
	if err != nil {
		return err
	}
	defer w.stop()
	text, textErr := w.ask(question{Task: passageTask, Language: "en", background: true}, pcm)
	speakers, speakersErr := w.ask(question{Task: speakersTask, Voices: true}, pcm)
	err = cmp.Or(textErr, speakersErr)
	if err == nil && (len(text.Words) == 0 || len(text.Verbatim) == 0 || len(speakers.Turns) == 0) {
		return errors.New("the speech engine found no words or no speaker in a spoken sentence")
	}
	return err
}

// TestSentence returns an English voice prompt at a rate that divides dsp.Rate.
func TestSentence(rate int) (pcm []int16, err error) {
	clips, _, err := prompts.Load("en", "")
	clip := clips[prompts.Code]
	for i := 0; i < len(clip); i += dsp.Rate / rate { // the prompts contain nothing above 8 kHz
		pcm = append(pcm, clip[i])
	}
	return pcm, err
}

func unzip(file, dir string) error {
	archive, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer archive.Close()
	return os.CopyFS(dir, archive)
}
