// Command speech measures subtitles with a real speech server, three nodes and recorded human speech, and fails if they
// miss a target. With -chat, it tests minutes instead. Run it with `make bench-speech`, `make bench-speech-server` or
// `make minutes-test`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

type options struct {
	maille, speech, chat, out             string
	recordings, words, conversation, only string
	sentences, microphones                int
	engine, language                      string
	duration                              time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.maille, "maille", "bin/maille", "the binary to test")
	flag.StringVar(&o.speech, "speech", "", "a program that starts whisper-server and takes --port (see install.sh); without it, only the detector is measured")
	flag.StringVar(&o.chat, "chat", "", "the same for llama-server")
	flag.StringVar(&o.out, "out", "bench/out/speech", "directory for logs and files")
	flag.IntVar(&o.sentences, "sentences", 24, "sentences per language; 0 skips accuracy and latency")
	flag.IntVar(&o.microphones, "microphones", 150, "open microphones in the large meeting; 0 skips it")
	flag.StringVar(&o.recordings, "recordings", "", "a directory of recorded meetings: NAME.flac, and their labels in meetings.rttm")
	flag.StringVar(&o.words, "words", "", "a recording with a single English word every 1.5 s; a .txt file beside it is the reference text")
	flag.StringVar(&o.conversation, "conversation", "", "a recorded conversation in English; a .txt file beside it is the reference text")
	flag.StringVar(&o.only, "only", "", "page: only play from the built-in page; script: only write the minutes of a scripted meeting, with -chat")
	flag.StringVar(&o.engine, "engine", "", "a directory of `maille speech install`: measure that engine from the page")
	flag.StringVar(&o.language, "language", "fr", "with -engine: fr or en")
	flag.DurationVar(&o.duration, "duration", 10*time.Minute, "with -engine: the length of the dialogue")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	if o.speech == "" && o.engine == "" {
		return detection(o)
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var r rig
	defer r.processes.Wait()
	defer cancel()
	if o.engine != "" {
		return measureEngine(ctx, o)
	}
	if err := r.start(ctx, o); err != nil {
		return err
	}
	switch {
	case o.only == "page":
		return r.fromPage(ctx, o)
	case o.only == "script" && o.chat != "":
		return scriptedMinutes(ctx)
	case o.only != "":
		return errors.New("-only must be page, or script with -chat")
	case o.chat != "":
		return r.minutes(ctx)
	}
	return errors.Join(detection(o), r.accuracy(ctx, "en", o.sentences), r.accuracy(ctx, "fr", o.sentences), r.fromPage(ctx, o), r.crowd(ctx, o.microphones))
}
