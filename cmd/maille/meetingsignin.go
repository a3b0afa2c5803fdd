package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func testSignInCommand() *cobra.Command {
	var a adminFlags
	cmd := &cobra.Command{
		Use:   "test-sign-in",
		Short: "Sign in once, and see the claims and the rules that allow or refuse the account",
		Long: `Print a link, wait until a browser on any machine has signed in through it, and show the claims and
the rules that allow or refuse the account. It exits with 1 if the account cannot sign in.`,
		Example: "  maille meeting test-sign-in",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			test := new(adminpb.SignInTest)
			for !test.Done {
				if err := a.call(cmd.Context(), func(ctx context.Context, c meshrpc.AdminClient) (err error) {
					test, err = c.TestSignIn(ctx, &adminpb.SignInTest{Id: test.Id})
					return err
				}); err != nil {
					return err
				}
				if test.Url != "" {
					fmt.Fprintf(cmd.ErrOrStderr(), "The provider must allow the redirect URI %s\nOpen this link in a private window, and sign in:\n\n  %s\n\n", test.RedirectUri, test.Url)
				}
			}
			if a.asJSON {
				err = printJSON(cmd.OutOrStdout(), test)
			} else {
				err = printSignInTest(cmd.OutOrStdout(), test)
			}
			if err == nil && !test.Allowed {
				return exitCode(1)
			}
			return err
		},
	}
	a.register(cmd)
	return cmd
}

func printSignInTest(w io.Writer, t *adminpb.SignInTest) error {
	if t.Error != "" {
		return fmt.Errorf("the sign-in failed: %s", t.Error)
	}
	err := table(w, "CLAIM VALUE", func(row func(...any)) {
		for _, name := range slices.Sorted(maps.Keys(t.Claims)) {
			row(name, t.Claims[name])
		}
	})
	fmt.Fprintf(w, "\nName:            %s\nSign in:         %s\nCreate meetings: %s\nColleague:       %s\n", t.Name, t.SignIn, t.Create, t.Colleague)
	for _, note := range t.Notes {
		fmt.Fprintln(w, "Note:           ", note)
	}
	fmt.Fprintln(w, "\nThe rules are under meetings.oidc. After a change, run on each node:  maille node reload")
	return err
}
