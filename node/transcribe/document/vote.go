package document

import (
	"fmt"
	"strconv"
	"strings"
)

// VoteKind says how a result came about.
type VoteKind string

// The values appear in stored minutes and in the API.
const (
	QuickPoll  VoteKind = "quick"
	RollCall   VoteKind = "roll_call"
	SecretVote VoteKind = "secret"
)

// Vote is the result of a poll or a formal vote. It names nobody.
type Vote struct {
	Kind     VoteKind `json:"kind"`
	Question string   `json:"question"`
	// Choices are those of a quick poll. The Counts of a formal vote are for, against and abstain.
	Choices    []string `json:"choices,omitempty"`
	Counts     []uint32 `json:"counts,omitempty"`
	Electorate int      `json:"electorate,omitempty"`
	// Open means that it was not counted yet when the document was written, and so has no Counts.
	Open bool `json:"open,omitempty"`
}

// VoteTexts are the fixed words of a result in one language.
type VoteTexts struct {
	Title, Electorate, Ballots string
	// Colon follows a label.
	Colon string
	// kinds and choices are separated by commas.
	kinds, choices string
	// open takes the place of the counts.
	open string
}

var voteTexts = map[string]VoteTexts{
	"de": {
		"Abstimmungen", "Stimmberechtigte", "Abgegebene Stimmen", ":",
		"Umfrage,namentliche Abstimmung,geheime Abstimmung", "Ja,Nein,Enthaltung",
		"Bei Erstellung dieses Dokuments noch nicht ausgezählt",
	},
	"en": {
		"Polls and votes", "Entitled to vote", "Ballots cast", ":",
		"poll,roll call,secret ballot", "For,Against,Abstain",
		"Not yet counted when this document was written",
	},
	"es": {
		"Votaciones", "Con derecho a voto", "Votos emitidos", ":",
		"encuesta,votación nominal,votación secreta", "A favor,En contra,Abstención",
		"Sin escrutar cuando se redactó este documento",
	},
	"fr": {
		"Sondages et votes", "Inscrits", "Votants", " :",
		"sondage,vote nominal,vote à bulletin secret", "Pour,Contre,Abstention",
		"Pas encore dépouillé lors de la rédaction de ce document",
	},
	"it": {
		"Votazioni", "Aventi diritto", "Votanti", ":",
		"sondaggio,voto nominale,voto segreto", "Favorevoli,Contrari,Astenuti",
		"Scrutinio non ancora effettuato alla stesura di questo documento",
	},
	"nl": {
		"Stemmingen", "Stemgerechtigden", "Uitgebrachte stemmen", ":",
		"peiling,hoofdelijke stemming,geheime stemming", "Voor,Tegen,Onthouding",
		"Nog niet geteld toen dit document werd opgesteld",
	},
}

// VoteTexts returns the words in the document's language.
func (d *Document) VoteTexts() VoteTexts { return voteTexts[d.Language] }

// Choices returns the choices of a formal vote.
func (t VoteTexts) Choices() []string { return strings.Split(t.choices, ",") }

// AddVotes appends a section with results, if there are any.
func (d *Document) AddVotes(votes []Vote) {
	if len(votes) > 0 {
		d.Add(Heading, d.VoteTexts().Title)
	}
	for _, v := range votes {
		d.Add(Body)
		d.Continue(Bold, v.Question)
		d.AddResult(v)
	}
}

// AddResult continues the last paragraph with the kind of a vote, and appends its counts.
func (d *Document) AddResult(v Vote) {
	t := d.VoteTexts()
	kind := map[VoteKind]int{RollCall: 1, SecretVote: 2}[v.Kind]
	d.Continue(Plain, "("+strings.Split(t.kinds, ",")[kind]+")")
	choices, cast := v.Choices, uint32(0)
	if v.Kind != QuickPoll {
		choices = t.Choices()
		d.Add(Item, t.Electorate+t.Colon, strconv.Itoa(v.Electorate))
	}
	if v.Open {
		d.Add(Item, t.open)
		return
	}
	for _, n := range v.Counts {
		cast += n
	}
	d.Add(Item, t.Ballots+t.Colon, fmt.Sprint(cast))
	for i, n := range v.Counts[:min(len(v.Counts), len(choices))] {
		d.Add(Item, choices[i]+t.Colon, fmt.Sprint(n))
	}
}
