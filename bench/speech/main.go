package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

type options struct {
	maille, speech, chat, out             string
	recordings, words, conversation, only string
	sentences, microphones                int

	engine, language, browser, selection, noise, baseline string
	detect, transcribed, joined, diarize, score           bool
	meetings                                              int
}

func main() {
	var o options
	flag.StringVar(&o.maille, "maille", "bin/maille", "the binary to test")
	flag.StringVar(&o.speech, "speech", "", "a program that starts whisper-server and takes --port (see install.sh); without it, only the detector is measured")
	flag.StringVar(&o.chat, "chat", "", "the same for llama-server")
	flag.StringVar(&o.out, "out", "bench/out/speech", "directory for logs and files")
	flag.IntVar(&o.sentences, "sentences", 24, "sentences per language; 0 skips accuracy and latency")
	flag.IntVar(&o.microphones, "microphones", 150, "open microphones in the large meeting; 0 skips it")
	flag.StringVar(&o.recordings, "recordings", "",
		"a directory of NAME.wav, .flac or .mp3, with transcripts in NAME.txt or speakers in meetings.rttm")
	flag.StringVar(&o.words, "words", "", "a recording with a single English word every 1.5 s; a .txt file beside it is the reference text")
	flag.StringVar(&o.conversation, "conversation", "", "a recorded conversation in English; a .txt file beside it is the reference text")
	flag.StringVar(&o.only, "only", "",
		"with -engine: subtitles (the default), speakers or answers; with -speech: page")
	flag.StringVar(&o.engine, "engine", "", "measure the engine that maille speech install put in this `directory`")
	flag.StringVar(&o.language, "language", "",
		"with -engine: the recordings' language (default fr for subtitles, or en)")
	flag.BoolVar(&o.detect, "detect", false, "with -engine: do not set the meeting's language")
	flag.StringVar(&o.browser, "browser", "",
		"with -engine: the speaker is chromium (the default for subtitles), firefox, or none for a Go participant")
	flag.IntVar(&o.meetings, "meetings", 3, "with -browser none: how many meetings are played concurrently")
	flag.StringVar(&o.selection, "select", "*",
		"with -engine: the names of the recordings to play, such as 'dev*,tst00'")
	flag.BoolVar(&o.transcribed, "transcribed", false, "for subtitles: play only the recordings that have a transcript")
	flag.StringVar(&o.baseline, "baseline", "",
		"for subtitles: the -out of an earlier run; the transcript must have a third fewer word errors")
	flag.BoolVar(&o.joined, "joined", true, "for speakers: also join the excerpts that have speakers in common")
	flag.BoolVar(&o.diarize, "diarize", false, "for speakers: set transcribe.diarize instead of marking the microphone")
	flag.StringVar(&o.noise, "noise", "", "for answers: a directory of recordings without speech")
	flag.BoolVar(&o.score, "score", false, "score the engine's run in -out again, without playing it")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	ofEngine := o.engine != "" || o.score
	if o.speech == "" && !ofEngine {
		return detection(o)
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var r rig
	defer r.processes.Wait()
	defer cancel()
	if ofEngine {
		return measureEngine(ctx, o)
	}
	if err := r.start(ctx, o); err != nil {
		return err
	}
	switch {
	case o.only == "page":
		return r.fromPage(ctx, o)
	case o.only != "":
		return errors.New("with -speech, -only must be page")
	case o.chat != "":
		return r.minutes(ctx)
	}
	return errors.Join(detection(o), r.accuracy(ctx, "en", o.sentences), r.accuracy(ctx, "fr", o.sentences), r.fromPage(ctx, o), r.crowd(ctx, o.microphones))
}
