// Command realminutes has a real model write the minutes of real meetings, and prints each with the time it took.
// They are scored by reading them against the transcript.
//
//	go run ./bench/realminutes -corpus public_meetings/data 4b926f22:62-122    # minutes 62 to 122
//	go run ./bench/realminutes -url http://127.0.0.1:8081/v1 ID-transcript.json
//	go run ./bench/realminutes -sentences bench/realminutes/testdata/blind-1.json
//
// Without -url it runs the model of `maille minutes install` as a node does, so use an idle machine.
//
// # Meetings
//
// The repository contains none. The corpus is github.com/pltrdy/public_meetings (Tardy, Janiszek, Estève and Nguyen,
// LREC 2020; MIT licence): French meetings with automatic transcripts, which have many errors and no speakers' names.
//
//   - For tuning: 5062c3c4:80-100 (a departmental council), e61c5b03:54-75 (a general meeting of shareholders) and
//     2f3f95e2:0-20 (a talk, without any decision). The patterns of package cues were also tuned on all of 5062c3c4,
//     839e9202, ddf1b004, b7872272, 70f6b388, 2130e27a, 78ea37f9, 5860bd59 and d7ac991e.
//   - Set aside: 4b926f22:62-122, 81540075:40-60 and abad12ab:63-84, which are general meetings.
//   - Never opened, for a blind check: e2ac01ec and 74172c3a.
//
// # Sentences
//
// With -sentences it only runs the two checks of an outcome, and scores them. Each file in testdata has 60 short
// exchanges in French and English. A language model wrote and labelled them without seeing package cues, so they are
// model-labelled. The checks were tuned on tuning.json, and corrected for the errors of each blind file after its
// first run, so a further blind measurement needs new sentences.
//
// # Scoring
//
// A decision is a vote or an agreement within the stretch. It is found if an item has a subject that tells it from the
// others, and its outcome as far as the transcript has one. An item is invented if the meeting took no such decision,
// and reversed if it has the opposite outcome. An item with a wrong figure, name or subject is wrong in a detail,
// whether it is marked for review or not. Names that the transcript only misspells do not count.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"maille/node/config"
	"maille/node/document"
	"maille/node/minutes"
	"maille/node/minutes/drafting"
	"maille/node/minutes/localmodel"
)

func main() {
	var c config.Config
	m := &c.Transcribe.Minutes
	corpus := flag.String("corpus", "", "directory of the corpus's .ctm files")
	flag.StringVar(&m.ModelDir, "model", localmodel.Product.DefaultDir(), "directory of the installed model")
	flag.StringVar(&m.URL, "url", "", "a chat server, instead of the installed model")
	flag.BoolVar(&m.Guided, "guided", false, "guide the model of -url")
	sentences := flag.Bool("sentences", false, "the arguments are files of labelled sentences")
	flag.Parse()
	for _, name := range flag.Args() {
		err := withClient(context.Background(), c, func(ctx context.Context, client *drafting.Client) error {
			if *sentences {
				return scoreExamples(ctx, os.Stdout, client, name)
			}
			return write(ctx, client, *corpus, name)
		})
		if err != nil {
			log.Fatalf("%s: %v", name, err)
		}
	}
}

func withClient(ctx context.Context, c config.Config, use func(context.Context, *drafting.Client) error) error {
	chat, err := minutes.OpenChat(ctx, c, nil, slog.Default())
	if err != nil {
		return err
	}
	defer chat.Close()
	chat.Failed = func(err error) { log.Print(chat.Explain(err)) }
	chat.Progress = func(p drafting.Progress) {
		if p.Waiting && p.Parts > 0 {
			log.Printf("%s: part %d of %d", p.Stage, p.Part, p.Parts)
		}
	}
	client, err := drafting.New(chat.Options)
	if err != nil {
		return err
	}
	defer client.Close()
	return chat.Explain(use(ctx, client))
}

func write(ctx context.Context, client *drafting.Client, corpus, name string) error {
	lines, err := load(corpus, name)
	if err != nil {
		return err
	}
	started := time.Now()
	m, err := client.Write(ctx, "", lines)
	if err != nil {
		return err
	}
	took := time.Since(started).Round(time.Second)
	fmt.Printf("%s\nWritten in %s.\n\n", m.Layout(document.Meeting{Title: name}).Markdown(), took)
	return nil
}
