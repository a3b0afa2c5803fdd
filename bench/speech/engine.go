package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// withoutBrowser is the value of -browser that selects a Go participant.
const withoutBrowser = "none"

// measurement is one of the benchmarks of the installed engine.
type measurement struct {
	browser, language string // the defaults
	// plan returns the meetings by name.
	plan   func(options) (map[string]plan, error)
	report func(options, []*meeting) error
}

var measurements = map[string]measurement{
	"subtitles": {"chromium", "fr", planSubtitles, reportSubtitles},
	"speakers":  {withoutBrowser, "en", planSpeakers, reportSpeakers},
	"answers":   {withoutBrowser, "en", planAnswers, reportAnswers},
}

// measureEngine plays meetings to a node that runs the engine, unless o.score is set, and scores their output.
func measureEngine(ctx context.Context, o options) (err error) {
	o.only = cmp.Or(o.only, "subtitles")
	kind, ok := measurements[o.only]
	if !ok {
		return errors.New("with -engine or -score, -only must be subtitles, speakers or answers")
	}
	o.browser, o.language = cmp.Or(o.browser, kind.browser), cmp.Or(o.language, kind.language)
	o.out, err = filepath.Abs(filepath.Join(o.out, o.only))
	if err != nil {
		return err
	}
	var playErr error
	if !o.score {
		meetings, err := prepareMeetings(o, kind)
		if err != nil {
			return err
		}
		// A run that failed, for example with an error in a node's log, may still have results.
		playErr = playMeetings(ctx, o, meetings)
	}
	meetings, loadErr := loadMeetings(o.out)
	if len(meetings) == 0 {
		return errors.Join(playErr, loadErr)
	}
	for _, m := range meetings {
		if err := m.writeTexts(); err != nil {
			return err
		}
	}
	defer fmt.Printf("\nThe subtitles and transcripts are in %s\n", o.out)
	return errors.Join(playErr, loadErr, kind.report(o, meetings))
}

// prepareMeetings replaces the meetings of an earlier run. It returns the longest first, so that concurrent ones end
// at about the same time.
func prepareMeetings(o options, kind measurement) (meetings []*meeting, err error) {
	if !slices.Contains([]string{"chromium", "firefox", withoutBrowser}, o.browser) || o.meetings < 1 {
		return nil, errors.New("-browser must be chromium, firefox or none, and -meetings at least 1")
	}
	if _, err := os.Stat(filepath.Join(o.engine, "current")); err != nil {
		return nil, fmt.Errorf("no engine is installed in %s: %w", o.engine, err)
	}
	plans, err := kind.plan(o)
	if err != nil {
		return nil, err
	}
	for _, dir := range meetingDirs(o.out) {
		if err := os.RemoveAll(dir); err != nil {
			return nil, err
		}
	}
	for name, p := range plans {
		m := &meeting{dir: filepath.Join(o.out, name), plan: p}
		if err := m.prepare(); err != nil {
			return nil, err
		}
		meetings = append(meetings, m)
	}
	slices.SortFunc(meetings, func(a, b *meeting) int {
		return cmp.Or(cmp.Compare(b.length(), a.length()), cmp.Compare(a.dir, b.dir))
	})
	return meetings, nil
}

func meetingDirs(out string) (dirs []string) {
	plans, _ := filepath.Glob(filepath.Join(out, "*", planFile)) // a malformed pattern matches nothing
	for _, file := range plans {
		dirs = append(dirs, filepath.Dir(file))
	}
	return dirs
}

// loadMeetings returns the meetings that are complete, and an error unless all are and there is at least one.
func loadMeetings(out string) (meetings []*meeting, err error) {
	for _, dir := range meetingDirs(out) {
		m, loadErr := loadMeeting(dir)
		if loadErr == nil {
			meetings = append(meetings, m)
		}
		err = errors.Join(err, loadErr)
	}
	if len(meetings) == 0 && err == nil {
		return nil, fmt.Errorf("%s holds no run", out)
	}
	return meetings, err
}

// selects reports whether -select includes a recording.
func (o options) selects(name string) bool {
	return slices.ContainsFunc(strings.Split(o.selection, ","), func(pattern string) bool {
		matches, _ := filepath.Match(pattern, name) // a malformed pattern matches nothing
		return matches
	})
}

// percent returns 0 if there is no whole.
func percent[T int | float64](part, whole T) float64 {
	if whole == 0 {
		return 0
	}
	return 100 * float64(part) / float64(whole)
}
