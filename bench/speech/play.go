package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"maille/node/files"
	"maille/proto/livekit"
)

// playMeetings leaves an observation and a transcript in the directory of each meeting.
func playMeetings(ctx context.Context, o options, meetings []*meeting) (err error) {
	o.engine, err = filepath.Abs(o.engine)
	if err != nil {
		return err
	}
	if o.browser == withoutBrowser {
		return playWithoutBrowser(ctx, o, meetings)
	}
	for _, m := range meetings {
		fmt.Printf("playing %s in %s, %.0f s\n", m.name(), o.browser, m.length())
		err = errors.Join(err, runPage(ctx, pageOptions{
			Binary: o.maille, Out: m.dir, Audio: m.path(audioFile), Seconds: m.length() + leadOut,
			Browser: o.browser, Metadata: m.metadata(), Attributes: m.attributes(o),
			Engine: map[string]any{"engine_dir": o.engine, "diarize": o.diarize, "whole_utterances": m.RoomMicrophone},
		}))
	}
	return err
}

func (p plan) attributes(o options) map[string]string {
	if !p.RoomMicrophone || o.diarize {
		return nil
	}
	return map[string]string{livekit.RoomMicrophoneAttribute: "true"}
}

// pageOptions is the argument of play.mjs, which describes its fields.
type pageOptions struct {
	Binary     string            `json:"binary"`
	Out        string            `json:"out"`
	Audio      string            `json:"audio"`
	Seconds    float64           `json:"seconds"`
	Browser    string            `json:"browser"`
	Server     string            `json:"server,omitempty"`
	Engine     map[string]any    `json:"engine,omitempty"`
	Metadata   string            `json:"metadata,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
}

func runPage(ctx context.Context, o pageOptions) error {
	argument, err := json.Marshal(o)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "node", "bench/e2e/speech/play.mjs", string(argument))
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("play %s: %w\n%s", o.Audio, err, output)
	}
	return nil
}

// playWithoutBrowser plays o.meetings meetings at a time on one node. A meeting keeps its turn until its transcript is
// stored, which limits the engine's backlog.
func playWithoutBrowser(ctx context.Context, o options, meetings []*meeting) error {
	r, storage := rig{out: o.out}, filepath.Join(o.out, "storage")
	if err := errors.Join(os.RemoveAll(storage), os.Mkdir(storage, 0o755)); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer r.processes.Wait()
	defer stop()
	env := []string{
		"MAILLE_RECORD_DIR=" + storage, "MAILLE_TRANSCRIBE_ENGINE_DIR=" + o.engine,
		"MAILLE_TRANSCRIBE_DIARIZE=" + strconv.FormatBool(o.diarize),
		// Speakers are scored in the transcript alone, so previews would only make the run longer.
		"MAILLE_TRANSCRIBE_WHOLE_UTTERANCES=" + strconv.FormatBool(meetings[0].RoomMicrophone),
	}
	if err := r.spawn(ctx, "maille", nodePorts[0]+"/readyz", env, o.maille, "dev", "-v", "--regions=paris"); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(o.meetings)
	for _, m := range meetings {
		group.Go(func() error {
			fmt.Printf("playing %s, %.0f s\n", m.name(), m.length())
			if err := m.speak(ctx, o); err != nil {
				return fmt.Errorf("%s: %w", m.name(), err)
			}
			return m.awaitTranscript(ctx, storage)
		})
	}
	return group.Wait()
}

// speak sends the meeting's audio without any audio processing, and notes the subtitles that the speaker receives.
func (m *meeting) speak(ctx context.Context, o options) error {
	packets, err := encode("-i", m.path(audioFile))
	if err != nil {
		return err
	}
	speaker, err := join(ctx, m.name(), 0, m.attributes(o))
	if err != nil {
		return err
	}
	defer speaker.Close()
	id, err := speaker.transcribe(ctx, m.metadata())
	if err != nil {
		return err
	}
	seen := observation{Started: float64(time.Now().UnixMilli())}
	err = pace(ctx, func(i int) (bool, error) {
		for word := range strings.FieldsSeq(strings.Join(speaker.newSubtitles(), " ")) {
			seen.Words = append(seen.Words, shownWord{word, float64(time.Now().UnixMilli())})
		}
		return i == len(packets)-1, speaker.send(packets[i])
	})
	if err != nil {
		return err
	}
	_, err = dispatch(ctx, "DeleteDispatch", map[string]string{"room": m.name(), "dispatch_id": id})
	return errors.Join(err, writeJSON(m.path(observationFile), seen))
}

func (m *meeting) awaitTranscript(ctx context.Context, storage string) error {
	var found []string
	err := poll(ctx, "the transcript of "+m.name(), func() bool {
		found, _ = filepath.Glob(filepath.Join(storage, files.Dir(m.name()), "*-transcript.json"))
		return len(found) > 0
	})
	if err != nil {
		return err
	}
	return os.Link(found[0], m.path(transcriptFile))
}
