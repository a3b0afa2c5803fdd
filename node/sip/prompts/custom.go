package prompts

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"maille/node/sip/dsp"
)

// maxFile is the maximum size of a custom prompt file in bytes, enough for 3 minutes of stereo audio.
const maxFile = 40 << 20

// loadCustom reads the operator's prompts. An unreadable NAME.wav or NAME.opus is an error. Everything else that cannot
// be used is a warning, because the directory may hold other files, and nodes must keep starting with it.
func loadCustom(dir string) (clips map[Name]dsp.Clip, warnings []string, err error) {
	if dir == "" {
		return nil, nil, nil
	}
	clips = make(map[Name]dsp.Clip)
	used := make(map[Name]string) // file names
	for _, name := range Names {
		for _, file := range []string{string(name) + ".wav", string(name) + ".opus"} {
			clip, err := readClip(filepath.Join(dir, file))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, nil, err
			}
			clips[name], used[name] = clip, file
			break
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return clips, []string{fmt.Sprintf("%v; callers hear the built-in prompts instead of the files that cannot be found", err)}, nil
	}
	for _, e := range entries {
		file, path := e.Name(), filepath.Join(dir, e.Name())
		// Cutting at the first dot accepts code.wav.wav, which results from renaming a file whose extension is hidden.
		base, _, _ := strings.Cut(strings.ToLower(file), ".")
		name := Name(strings.TrimSpace(base))
		switch {
		case base == "" || used[name] == file: // hidden files include the bookkeeping of macOS and Kubernetes
		case !slices.Contains(Names, name):
			warnings = append(warnings, fmt.Sprintf("%s is not named after a prompt; the names are %s", path, Names))
		case used[name] != "":
			warnings = append(warnings, fmt.Sprintf("%s is ignored in favour of %s; remove one of them", path, used[name]))
		case !slices.Contains([]string{".wav", ".opus", ".ogg"}, strings.ToLower(filepath.Ext(file))):
			warnings = append(warnings, fmt.Sprintf("%s is not a .wav, .opus or .ogg file; convert it with: ffmpeg -i FILE -ac 1 -ar 48000 %s.wav", path, name))
		default:
			if clip, err := readClip(path); err != nil {
				warnings = append(warnings, err.Error())
			} else {
				clips[name], used[name] = clip, file
			}
		}
	}
	if len(clips) == 0 && len(warnings) == 0 {
		warnings = append(warnings, dir+" is empty; add files such as code.wav")
	}
	return clips, warnings, nil
}

func readClip(path string) (dsp.Clip, error) {
	// Opening a named pipe would block.
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s: not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err != nil {
		return nil, err
	}
	if len(file) > maxFile {
		return nil, fmt.Errorf("%s: larger than %d MB; use a shorter file", path, maxFile>>20)
	}
	clip, err := dsp.ReadClip(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return clip, nil
}
