package polls

import (
	"cmp"
	"fmt"
	"time"

	"maille/node/meet/webapi"
	"maille/node/transcribe/document"
	meetpb "maille/proto/meet"
)

// reportTexts are in the page's languages.
type reportTexts struct{ title, roll, receipts, proxy, voted, absent, erased string }

var reportTranslations = map[string]reportTexts{
	"en": {"Polls and votes", "Electorate", "Receipts", "%s, by proxy to %s", "voted", "did not vote", "Name erased"},
	"fr": {
		"Sondages et votes", "Liste des inscrits", "Reçus", "%s, par procuration à %s", "a voté", "n’a pas voté",
		"Nom effacé",
	},
}

// report sends all results as a word processor's document, in the parameters' language and time zone.
func (s *Service) report(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	query := c.R.URL.Query()
	language := query.Get("language")
	if _, known := reportTranslations[language]; !known {
		language = "en"
	}
	zone, err := time.LoadLocation(webapi.Truncate(query.Get("zone"), webapi.NameLimit))
	if err != nil {
		zone = time.UTC
	}
	d := document.New(language, reportTranslations[language].title, document.Meeting{Title: c.Meeting.Title})
	for _, row := range s.closed(c.Meeting.Id) {
		addVote(d, row.Value, zone)
	}
	s.api.Audit(c, "GET /poll-report", nil)
	c.W.Header().Set("Content-Type", "application/vnd.oasis.opendocument.text")
	_, _ = c.W.Write(d.ODT()) // fails only if the client has gone
	return webapi.Written, nil
}

func addVote(d *document.Document, p *meetpb.Poll, zone *time.Location) {
	t, words := reportTranslations[d.Language], d.VoteTexts()
	title := func(text string) {
		d.Add(document.Body)
		d.Continue(document.Bold, text)
	}
	d.Add(document.Heading, p.Question)
	d.Add(document.Body, time.UnixMilli(p.ClosedMs).In(zone).Format("2006-01-02 15:04 MST"))
	d.AddResult(resultOf(p))
	if len(p.Roll) > 0 {
		title(t.roll)
	}
	for _, v := range p.Roll {
		name, ballot := cmp.Or(v.Name, t.erased), t.absent
		if v.ProxyFor != "" {
			name = fmt.Sprintf(t.proxy, v.ProxyFor, name)
		}
		switch {
		case v.Voted && p.Kind == meetpb.Poll_ROLL_CALL:
			ballot = words.Choices()[v.Choice]
		case v.Voted:
			ballot = t.voted
		}
		d.Add(document.Item, name+words.Colon, ballot)
	}
	if len(p.Receipts) > 0 {
		title(t.receipts)
	}
	for _, r := range p.Receipts {
		d.Add(document.Item, r.Code+words.Colon, words.Choices()[r.Choice])
	}
}
