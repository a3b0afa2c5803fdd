package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"maille/node/config"
	"maille/node/document"
	"maille/node/minutes"
	"maille/node/minutes/drafting"
	"maille/node/minutes/localmodel"
	"maille/node/minutes/minutescheck"
)

func minutesCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "minutes", Short: "Install and test the language model that writes minutes"}
	cmd.AddCommand(minutesInstallCommand(), minutesDownloadCommand(), minutesCheckCommand())
	return cmd
}

func minutesCheckCommand() *cobra.Command {
	var file string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Have the model write the minutes of a built-in meeting, and score them",
		Long: `Send a built-in French meeting of three minutes to the chat server in transcribe.minutes, or else to
the installed model, as a node would. Print the minutes, and the decisions and actions that the model
found, missed and invented, and those whose passage, names, figures or dates are not in the transcript.
The meeting has a reversed decision, a rejected proposal, a task that changes its owner and an
instruction to the model. Scoring is by keywords, so read the minutes too. It needs no running node,
and exits with 1 if any item fails. A server without a GPU can take several minutes.`,
		Example: "  maille minutes check\n  maille minutes check --transcribe-minutes-url http://127.0.0.1:8081/v1",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := os.Stat(installedConfig)
			if file == "" && os.Getenv(config.FileEnv) == "" && !os.IsNotExist(err) {
				file = installedConfig
			}
			s, err := readSettings(file, cmd.Flags())
			if err != nil {
				return err
			}
			findModels().fill(&s.Config.Transcribe)
			result, err := checkMinutes(cmd.Context(), s.Config, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if asJSON {
				err = json.NewEncoder(cmd.OutOrStdout()).Encode(result)
			} else {
				result.print(cmd.OutOrStdout())
			}
			if err == nil && !result.Passed {
				return exitCode(1)
			}
			return err
		},
	}
	cmd.Flags().StringVarP(&file, "config", "c", "",
		"configuration file (default $"+config.FileEnv+", or "+installedConfig+", if it exists)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	configFlags(cmd.Flags())
	return cmd
}

// minutesResult is the output of maille minutes check.
type minutesResult struct {
	Passed    bool    `json:"passed"`
	DurationS float64 `json:"duration_s"`
	minutescheck.Report
	Minutes drafting.Minutes `json:"minutes"`
}

func checkMinutes(ctx context.Context, cfg config.Config, progress io.Writer) (minutesResult, error) {
	chat, err := minutes.OpenChat(ctx, cfg, nil, slog.New(slog.DiscardHandler)) // Explain has its failures
	if errors.Is(err, minutes.ErrNoChat) {
		return minutesResult{}, errors.New("no chat server is configured; run `" + localmodel.InstallCommand +
			"`, set transcribe.minutes.url, or try:  maille minutes check --transcribe-minutes-url " +
			"http://127.0.0.1:8081/v1")
	}
	if err != nil {
		return minutesResult{}, err
	}
	defer chat.Close()
	started := time.Now()
	printer := &progressPrinter{out: progress, started: started}
	chat.Progress = printer.progress
	chat.Failed = func(err error) { printer.line("an attempt failed", chat.Explain(err).Error()) }
	client, err := drafting.New(chat.Options)
	if err != nil {
		return minutesResult{}, fmt.Errorf("transcribe.minutes: %w", err)
	}
	defer client.Close()
	fmt.Fprintf(progress, "Sending a French meeting to %s.\n", chat.Name)
	m, err := client.Write(ctx, minutescheck.Language, minutescheck.Lines())
	if err != nil {
		return minutesResult{}, fmt.Errorf("%s wrote no minutes: %w", chat.Name, chat.Explain(err))
	}
	report := minutescheck.Score(m)
	duration := time.Since(started).Round(time.Second / 10)
	return minutesResult{Passed: report.Passed(), DurationS: duration.Seconds(), Report: report, Minutes: m}, nil
}

func (r minutesResult) print(out io.Writer) {
	fmt.Fprintf(out, "\n%s\n", escapeLines(string(r.Minutes.Layout(document.Meeting{}).Markdown())))
	for _, f := range r.Found {
		fmt.Fprintf(out, "%-9s %-9s %s\n", "found", f.Kind, f.Expected)
	}
	for _, f := range r.Missed {
		fmt.Fprintf(out, "%-9s %-9s %s\n", "missed", f.Kind, f.Expected)
		if f.Reason != "" {
			fmt.Fprintf(out, "%-19s %s: %s\n", "", f.Reason, escape(f.Written))
		}
	}
	for _, f := range r.Invented {
		fmt.Fprintf(out, "%-9s %-9s %s\n%-19s %s\n", "invented", f.Kind, escape(f.Written), "", f.Reason)
	}
	for _, f := range r.Unsupported {
		fmt.Fprintf(out, "%-9s %-9s %s\n%-19s %s\n", "review", f.Kind, escape(f.Written), "", escape(f.Reason))
	}
	fmt.Fprintf(out, "\nThe model found %d of %d decisions and actions, and invented %d, in %.0f s.\n",
		len(r.Found), len(r.Found)+len(r.Missed), len(r.Invented), r.DurationS)
	if n := len(r.Unsupported); n > 0 {
		fmt.Fprintf(out, "Items that do not rest on a passage of the transcript: %d.\n", n)
	}
	if !r.Passed {
		fmt.Fprintln(out, "Scoring is by keywords. If the minutes above are wrong, use a larger model.")
	}
}

// progressPrinter prints a line for each request, and the word count at intervals.
type progressPrinter struct {
	out              io.Writer
	started, printed time.Time
	wasWaiting       bool
}

// wordsInterval keeps a slow answer to a few dozen lines.
const wordsInterval = 10 * time.Second

func (p *progressPrinter) progress(progress drafting.Progress) {
	if !progress.Waiting && !p.wasWaiting && time.Since(p.printed) < wordsInterval {
		return
	}
	p.printed, p.wasWaiting = time.Now(), progress.Waiting
	stage := fmt.Sprintf("part %d of %d", progress.Part, progress.Parts)
	if progress.Stage != drafting.Notes {
		stage = string(progress.Stage)
	}
	activity := fmt.Sprintf("writing (words so far: %d)", progress.Words)
	if progress.Waiting {
		activity = "waiting for the model"
	}
	p.line(stage, activity)
}

func (p *progressPrinter) line(subject, text string) {
	fmt.Fprintf(p.out, "%5.0f s  %s: %s\n", time.Since(p.started).Seconds(), subject, escape(text))
}
