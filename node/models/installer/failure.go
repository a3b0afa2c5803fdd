package installer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
)

// fullDiskLimit is the free space in bytes below which a disk explains a failure. Not every library names the cause.
const fullDiskLimit = 1 << 20

// buildError is a failure of Installation.Build. Its cause can contain a traceback.
type buildError struct{ cause error }

func (e buildError) Unwrap() error { return e.cause }

// Error keeps the first line of the cause and the last one, which is Python's exception.
func (e buildError) Error() string {
	first, rest, _ := strings.Cut(strings.TrimSpace(e.cause.Error()), "\n")
	if rest != "" {
		first += ": " + FinalLine(rest)
	}
	return first
}

// explain turns the failure of an installation into one sentence.
func (i Installation) explain(ctx context.Context, err error) error {
	free, known := i.free(i.Dir)
	failed, inBuild := errors.AsType[buildError](err)
	switch {
	case ctx.Err() != nil:
		err = errors.New("the installation was interrupted; run the command again to continue")
	case isDiskFull(err) || inBuild && (isDiskFull(failed.cause) || known && free < fullDiskLimit):
		err = fmt.Errorf("the disk of %s filled up during the installation; free some space, and run the command "+
			"again to continue", i.Dir)
	case inBuild && mentions(failed.cause, "signal: killed", "MemoryError", "bad_alloc", "Failed to allocate"):
		err = fmt.Errorf("the model's conversion or test was stopped, probably for lack of memory; make %.0f MB "+
			"available, and run the command again", float64(i.Memory)/megabyte)
	case errors.Is(err, syscall.EROFS) || errors.Is(err, fs.ErrPermission) && !inBuild:
		err = fmt.Errorf("%s; run the command as a user who has access, or choose a writable directory with --dir",
			FinalLine(err.Error()))
	}
	if exists(i.path(currentDir)) {
		return fmt.Errorf("%w (the earlier installation is unchanged)", err)
	}
	return err
}

// isDiskFull also recognises the C library's messages, in the output of Python.
func isDiskFull(err error) bool {
	return err != nil && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		mentions(err, "No space left on device", "Disk quota exceeded"))
}

func mentions(err error, phrases ...string) bool {
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(err.Error(), phrase) })
}
