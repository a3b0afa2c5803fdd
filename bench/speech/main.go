// Command speech measures subtitles with a real speech server, three nodes and recorded human speech, and fails if they
// miss a target. With -chat, it tests minutes instead. Run it with `make bench-speech` or `make minutes-test`.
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
	maille, speech, chat, out string
	sentences, microphones    int
}

func main() {
	var o options
	flag.StringVar(&o.maille, "maille", "bin/maille", "the binary to test")
	flag.StringVar(&o.speech, "speech", "", "a program that starts whisper-server and takes --port (see install.sh)")
	flag.StringVar(&o.chat, "chat", "", "the same for llama-server")
	flag.StringVar(&o.out, "out", "bench/out/speech", "directory for logs and files")
	flag.IntVar(&o.sentences, "sentences", 24, "sentences per language; 0 skips accuracy and latency")
	flag.IntVar(&o.microphones, "microphones", 150, "open microphones in the large meeting; 0 skips it")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var r rig
	defer r.processes.Wait()
	defer cancel()
	if err := r.start(ctx, o); err != nil {
		return err
	}
	if o.chat != "" {
		return r.minutes(ctx)
	}
	return errors.Join(r.accuracy(ctx, "en", o.sentences), r.accuracy(ctx, "fr", o.sentences), r.crowd(ctx, o.microphones))
}
