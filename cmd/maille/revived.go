package main

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"maille/node/meet"
	"maille/placement/state"
)

// revocationFlags says which credentials of the meeting service a restore ends.
type revocationFlags struct{ signIns, shares bool }

func (f *revocationFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.signIns, "end-sign-ins", false, "sign out all users of the meeting service")
	cmd.Flags().BoolVar(&f.shares, "end-share-links", false, "end all links to shared recordings and minutes")
}

// String returns the flags that are set, each after a space.
func (f revocationFlags) String() (flags string) {
	if f.signIns {
		flags += " --end-sign-ins"
	}
	if f.shares {
		flags += " --end-share-links"
	}
	return flags
}

func (f revocationFlags) apply(s *state.State, now time.Time) *state.State {
	if f.signIns {
		s = meet.EndSignIns(s, now)
	}
	if f.shares {
		s = meet.EndShares(s, now)
	}
	return s
}

// warn says what a restore revives. verb and advice fit its sentences to a restore that is planned or done.
func (f revocationFlags) warn(w io.Writer, s *state.State, verb, advice string) {
	now := time.Now()
	if meet.RevivedBy(s, now) == (meet.Revived{}) {
		return
	}
	r := meet.RevivedBy(f.apply(s, now), now)
	fmt.Fprintf(w, "\nThe restore %s these valid again, even if they were revoked since the snapshot:\n", verb)
	fmt.Fprintf(w, "  invitations: %d\n  co-organisers: %d\n  sign-ins: %d\n  share links: %d\n",
		r.Invitations, r.Organisers, r.SignIns, r.Shares)
	if rest := (revocationFlags{!f.signIns, !f.shares}).String(); rest != "" {
		fmt.Fprintf(w, "To end sign-ins and share links, %s:%s\n", advice, rest)
	}
	fmt.Fprint(w, "Ask owners to check their co-organisers and links. Repeat later erasures of users.\n\n")
}
