package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"maille/node/audit"
)

func auditCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "audit", Short: "Verify audit logs"}
	cmd.AddCommand(auditVerifyCommand())
	return cmd
}

func auditVerifyCommand() *cobra.Command {
	var asJSON, forwarded bool
	cmd := &cobra.Command{
		Use:   "verify DIR",
		Short: "Detect modified, deleted or inserted lines in an audit log",
		Long: `Each line of an audit log contains the hash of the previous line. This command checks
the log files in a directory (a node's audit.dir, or a copy of it) and reports the first
line that breaks the hash chain.

It cannot detect that lines were removed from the end, or that all hashes were
recomputed. To detect that, store the hash of the last line, which this command prints,
on another machine. Later, check that the following line contains it as "previous":

  grep HASH DIR/*`,
		Example: "  maille audit verify /var/log/maille/audit",
		Args:    oneArg("a directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			verify := audit.Verify
			if forwarded {
				verify = audit.VerifyForwarded
			}
			results, err := verify(os.DirFS(args[0]))
			if err != nil {
				return fmt.Errorf("%w; specify the directory that is configured as a node's audit.dir", err)
			}
			if len(results) == 0 {
				return fmt.Errorf("%s contains no audit log; expected files named like NODE-2026-01-31.jsonl", args[0])
			}
			if asJSON {
				out := json.NewEncoder(cmd.OutOrStdout())
				out.SetIndent("", "  ")
				err = out.Encode(results)
			} else {
				err = printAudit(cmd.OutOrStdout(), results)
			}
			errs := []error{err}
			for _, r := range results {
				if r.Bad != nil {
					errs = append(errs, errors.New(escape(r.Bad.Error())))
				}
			}
			return errors.Join(errs...)
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	cmd.Flags().BoolVar(&forwarded, "forwarded", false,
		"check a collector's copy: accept repeated lines, restarts and the gaps that the node announced")
	return cmd
}

func printAudit(w io.Writer, results []audit.Result) error {
	err := table(w, "NODE LINES FROM UNTIL LOST RESULT LAST-HASH", func(row func(...any)) {
		for _, r := range results {
			result := "OK"
			if r.Bad != nil {
				result = "BAD"
			}
			row(r.Node, r.Lines, r.From.Format(time.DateTime), r.Until.Format(time.DateTime), r.Lost, result, r.Last)
		}
	})
	for _, r := range results {
		if !r.Begins {
			fmt.Fprintf(w, "%s: the log does not start at its first line; older files were removed\n", escape(r.Node))
		}
		if r.Restarts+r.Gaps > 0 {
			fmt.Fprintf(w, "%s: restarts: %d, gaps: %d; the last hash proves only the lines after the last of these\n",
				escape(r.Node), r.Restarts, r.Gaps)
		}
		if r.Cut {
			fmt.Fprintf(w, "%s: the last line is truncated, as happens after a power loss; the node will continue after it\n", escape(r.Node))
		}
	}
	return err
}
