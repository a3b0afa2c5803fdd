package installer

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"maille/mesh/filesystem"
)

// anyPartialName matches the result of Pin.partialName in every release.
var anyPartialName = regexp.MustCompile(`\.[0-9a-f]{16}` + regexp.QuoteMeta(partialSuffix) + `$`)

// stock compares a download directory with the pins. Sizes are in bytes.
type stock struct {
	missing, staleSize int64
	// stale are the paths of files that no download can use or continue, such as another release's.
	stale []string
}

// takeStock looks only at names and sizes. Unless the directory is exclusively the installer's, it ignores files whose
// names are not the installer's.
func takeStock(dir string, pins []Pin, exclusive bool) (s stock) {
	have := make([]int64, len(pins))
	entries, _ := os.ReadDir(dir) // the download reports a directory that it cannot use
	for _, entry := range entries {
		name := entry.Name()
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		at := slices.IndexFunc(pins, func(p Pin) bool { return name == p.Name() || name == p.partialName() })
		partial := anyPartialName.MatchString(name)
		switch {
		case at >= 0 && (info.Size() == pins[at].Size || partial && info.Size() < pins[at].Size):
			have[at] = max(have[at], info.Size())
		case at >= 0 || partial || exclusive:
			s.stale = append(s.stale, filepath.Join(dir, name))
			if entry.Type().IsRegular() { // deleting a link frees nothing
				s.staleSize += info.Size()
			}
		}
	}
	for i, p := range pins {
		s.missing += p.Size - have[i]
	}
	return s
}

func removeStale(out io.Writer, files []string) (err error) {
	for _, file := range files {
		fmt.Fprintf(out, "Deleting %s, which is left from an earlier download\n", file)
		err = errors.Join(err, os.Remove(file))
	}
	return err
}

// checkSpace returns an error unless the installation's peak fits, once the returned files are deleted. At the peak,
// the download and the new installation exist beside the current one.
func (i Installation) checkSpace() (stale []string, err error) {
	downloads := i.path(downloadDir)
	info, err := os.Lstat(downloads)
	linked := err == nil && info.Mode().Type() == fs.ModeSymlink // probably to a larger disk
	var s stock
	switch {
	case i.From == "":
		s = takeStock(downloads, i.Pins, !linked)
	case !linked && !sameFile(i.From, downloads):
		s = takeStock(downloads, nil, true)
	}
	need, advice := s.missing-s.staleSize, "free some space, or choose another disk with --dir"
	if linked {
		if err := requireSpace(i.free, downloads, need, "the download", "free some space"); err != nil {
			return nil, err
		}
		need = 0
	}
	if need > 0 {
		advice += fmt.Sprintf("; with --from and `%s` on another disk, %.0f MB are enough",
			i.command("download"), float64(i.BuildSize)/megabyte)
	}
	return s.stale, requireSpace(i.free, i.Dir, need+i.BuildSize, "the installation", advice)
}

// requireSpace accepts a disk whose free space is unknown. need is in bytes.
func requireSpace(free func(dir string) (uint64, bool), dir string, need int64, purpose, advice string) error {
	have, known := free(dir)
	if !known || need <= 0 || have >= uint64(need) {
		return nil
	}
	return fmt.Errorf("not enough disk space in %s: %s needs %.0f MB, and %.0f MB are free; %s", dir, purpose,
		math.Ceil(float64(need)/megabyte), math.Floor(float64(have)/megabyte), advice)
}

// freeSpace accepts a directory that does not exist yet.
func freeSpace(dir string) (uint64, bool) { return filesystem.Free(nearestExisting(dir)) }

func sameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}
