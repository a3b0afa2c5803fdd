package names

import (
	"mime"
	"regexp"
	"strings"
)

// field is the part of an e-mail to which a line belongs.
type field int

const (
	noField field = iota
	from
	to
	cc
	// otherField is a header without people, such as the subject.
	otherField
)

// fields has the folded labels of the headers, as mail programs show them in the languages of the page.
var fields = func() map[string]field {
	labels := make(map[string]field)
	for f, list := range map[field]string{
		from: "from,sender,reply-to,de,expediteur,repondre a,von,absender,antwort an,van,afzender,antwoord aan",
		to:   "to,bcc,a,pour,destinataire,destinataires,cci,copie cachee,an,empfanger,blindkopie,aan",
		cc:   "cc,copie,copie a,kopie,kopie (cc),kopie aan",
		otherField: "subject,date,sent,importance,attachments,when,where,objet,sujet,envoye,envoye le,pieces jointes," +
			"piece jointe,betreff,datum,gesendet,wichtigkeit,anlagen,onderwerp,verzonden,urgentie,bijlagen," +
			"message-id,in-reply-to,references,return-path,delivered-to,received,mime-version,content-type,user-agent",
	} {
		for label := range strings.SplitSeq(list, ",") {
			labels[label] = f
		}
	}
	return labels
}()

// headerLabel allows for the marks of a quoted reply, and for the asterisks that stand for bold type in plain text.
var headerLabel = regexp.MustCompile(`^[>\s*]*(\pL[\pL ()-]{0,20}?) ?:\*?\s*`)

// readHeaders returns the field of each line, and removes the labels and the folding (RFC 5322, section 2.2.3).
func readHeaders(lines []string) []field {
	of := make([]field, len(lines))
	current, awaitsValue := noField, false
	for i, line := range lines {
		label := headerLabel.FindStringSubmatch(line)
		switch {
		case label != nil && fields[Fold(label[1])] != noField:
			current = fields[Fold(label[1])]
			if awaitsValue = isBlank(line[len(label[0]):]); current != otherField {
				lines[i] = line[len(label[0]):]
			}
		case isBlank(line):
			current = noField
		case awaitsValue:
			awaitsValue = false
		case (current == from || current == otherField) && !strings.ContainsAny(line[:1], " \t<"):
			current = noField
		}
		if of[i] = current; current != noField {
			if decoded, err := new(mime.WordDecoder).DecodeHeader(lines[i]); err == nil {
				lines[i] = strings.ReplaceAll(decoded, "\t", " ")
			}
		}
	}
	return of
}

// judgeMail doubts all but one list of people in an e-mail: the recipients, or else a longer list in its text.
func judgeMail(candidates []candidate, of []field, known map[string]bool) {
	var people [otherField + 1]int
	for _, c := range candidates {
		if !c.isHeading() {
			people[of[c.Line-1]]++
		}
	}
	doubts := map[field]Doubt{from: Sender}
	switch recipients := people[to] + people[cc]; {
	case people[noField] > max(recipients, signatureLimit):
		doubts[to], doubts[cc] = Recipient, Copy
	case people[to] > 0:
		doubts[cc] = Copy
		fallthrough
	case recipients > 0:
		doubts[noField] = Body
	}
	for i, c := range candidates {
		if doubt := doubts[of[c.Line-1]]; doubt != "" {
			candidates[i].echo = true
			if !known[c.Name] {
				candidates[i].doubt = doubt
			}
		}
	}
}

// signatureLimit is the number of lines in a signature that can pass for names.
const signatureLimit = 3
