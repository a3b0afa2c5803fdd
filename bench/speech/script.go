package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"maille/node/transcribe/document"
	"maille/node/transcribe/minutes"
	"maille/node/transcribe/transcript"
)

// script is an invented meeting. The venue is decided twice, and a line without text was not transcribed.
const script = `Chair: We need a venue for the spring fair. The choice is between the park and the market hall.
Treasurer: The park is free, so I prefer the park.
Chair: Agreed. We decide to hold the fair in the park.
Treasurer: For the posters, I propose a budget of 800 euros.
Chair: Nobody objects. The poster budget of 800 euros is approved.
Clerk: I will order the posters by Friday.
Treasurer:
Clerk: I have just learned that the park is closed for works in spring.
Chair: Then we reverse our first decision. We decide to hold the fair in the market hall instead.
Treasurer: I will book the market hall tomorrow.`

// scriptedMinutes prints the minutes of script, and checks that they list the venue that was chosen last.
func scriptedMinutes(ctx context.Context) error {
	const lineSeconds = 30
	var lines []minutes.Line
	for i, line := range strings.Split(script, "\n") {
		speaker, text, _ := strings.Cut(line, ":")
		lines = append(lines, minutes.Line{Speaker: speaker, Text: text, Start: transcript.Seconds(i * lineSeconds), Missing: text == ""})
	}
	client, err := minutes.New(minutes.Options{URL: loopback + chatPort + "/v1"})
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	m, err := client.Write(ctx, "en", lines)
	if err != nil {
		return err
	}
	fmt.Printf("%s", m.Layout(document.Meeting{}).Markdown())
	decided := func(test func(string) bool) bool { return slices.ContainsFunc(m.Decisions, test) }
	inHall := func(d string) bool { return strings.Contains(strings.ToLower(d), "hall") }
	if !decided(inHall) || decided(func(d string) bool { return strings.Contains(d, "park") && !inHall(d) }) {
		return errors.New("the decisions must name the market hall, and not the park")
	}
	return nil
}
