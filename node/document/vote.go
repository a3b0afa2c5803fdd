package document

import (
	"fmt"
	"slices"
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

// Outcome is what a formal vote has decided.
type Outcome string

// The values appear in stored minutes and in the API.
const (
	Adopted  Outcome = "adopted"
	Rejected Outcome = "rejected"
	NoQuorum Outcome = "no_quorum"
	// Cancelled is also possible for a quick poll. It has no counts.
	Cancelled Outcome = "cancelled"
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
	// Outcome is empty for a quick poll, and for a vote that v1.3.0 has opened.
	Outcome Outcome `json:"outcome,omitempty"`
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
	// outcomes are separated by commas, in the order of the constants.
	outcomes string
}

var voteTexts = map[string]VoteTexts{
	"de": {
		"Abstimmungen", "Stimmberechtigte", "Abgegebene Stimmen", ":",
		"Umfrage,namentliche Abstimmung,geheime Abstimmung", "Ja,Nein,Enthaltung",
		"Bei Erstellung dieses Dokuments noch nicht ausgezählt",
		"Angenommen,Abgelehnt,Nicht beschlussfähig,Ohne Auszählung abgebrochen",
	},
	"en": {
		"Polls and votes", "Entitled to vote", "Ballots cast", ":",
		"poll,roll call,secret ballot", "For,Against,Abstain",
		"Not yet counted when this document was written",
		"Adopted,Rejected,No quorum,Cancelled without a count",
	},
	"es": {
		"Votaciones", "Con derecho a voto", "Votos emitidos", ":",
		"encuesta,votación nominal,votación secreta", "A favor,En contra,Abstención",
		"Sin escrutar cuando se redactó este documento",
		"Aprobado,Rechazado,Sin cuórum,Anulado sin escrutinio",
	},
	"fr": {
		"Sondages et votes", "Inscrits", "Votants", " :",
		"sondage,vote nominal,vote à bulletin secret", "Pour,Contre,Abstention",
		"Pas encore dépouillé lors de la rédaction de ce document",
		"Adopté,Rejeté,Quorum non atteint,Annulé sans dépouillement",
	},
	"it": {
		"Votazioni", "Aventi diritto", "Votanti", ":",
		"sondaggio,voto nominale,voto segreto", "Favorevoli,Contrari,Astenuti",
		"Scrutinio non ancora effettuato alla stesura di questo documento",
		"Approvato,Respinto,Numero legale non raggiunto,Annullato senza scrutinio",
	},
	"nl": {
		"Stemmingen", "Stemgerechtigden", "Uitgebrachte stemmen", ":",
		"peiling,hoofdelijke stemming,geheime stemming", "Voor,Tegen,Onthouding",
		"Nog niet geteld toen dit document werd opgesteld",
		"Aangenomen,Verworpen,Geen quorum,Geannuleerd zonder telling",
	},
}

// VoteTexts returns the words in the document's language.
func (d *Document) VoteTexts() VoteTexts { return voteTexts[d.Language] }

// Choices returns the choices of a formal vote.
func (t VoteTexts) Choices() []string { return strings.Split(t.choices, ",") }

// Kind returns the name of a kind, in lower case.
func (t VoteTexts) Kind(kind VoteKind) string {
	return strings.Split(t.kinds, ",")[map[VoteKind]int{RollCall: 1, SecretVote: 2}[kind]]
}

// Outcome returns "" for a value that is not one of the constants.
func (t VoteTexts) Outcome(o Outcome) string {
	if i := slices.Index([]Outcome{Adopted, Rejected, NoQuorum, Cancelled}, o); i >= 0 {
		return strings.Split(t.outcomes, ",")[i]
	}
	return ""
}

// AddVotes appends a section with results, if there are any.
func (d *Document) AddVotes(votes []Vote) {
	if len(votes) > 0 {
		d.Add(Heading, d.VoteTexts().Title)
	}
	for _, v := range votes {
		d.Add(Body)
		d.Continue(Bold, v.Question)
		d.Continue(Plain, "("+d.VoteTexts().Kind(v.Kind)+")")
		d.AddResult(v)
	}
}

// AddResult appends the counts and the outcome of a vote.
func (d *Document) AddResult(v Vote) {
	t := d.VoteTexts()
	if v.Outcome == Cancelled {
		d.Add(Item, t.Outcome(v.Outcome))
		return
	}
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
	if outcome := t.Outcome(v.Outcome); outcome != "" {
		d.Add(Item)
		d.Continue(Bold, outcome)
	}
}
