package polls

import (
	"cmp"
	"time"

	"maille/node/meet/webapi"
	"maille/node/transcribe/document"
	"maille/node/web"
	meetpb "maille/proto/meet"
)

// report sends all results as a word processor's document, in the parameters' language and time zone.
func (s *Service) report(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	language := c.Language()
	zone, err := time.LoadLocation(webapi.Truncate(c.R.URL.Query().Get("zone"), webapi.NameLimit))
	if err != nil {
		zone = time.UTC
	}
	d := document.New(string(language), language.Text("polls"), document.Meeting{Title: c.Meeting.Title})
	for _, row := range s.closed(c.Meeting.Id) {
		addVote(d, row.Value, zone)
	}
	s.api.Audit(c, "GET /poll-report", nil)
	c.W.Header().Set("Content-Type", "application/vnd.oasis.opendocument.text")
	webapi.NameFile(c.W, "attachment", "odt", c.Meeting.Title, language.Text("polls"))
	_, _ = c.W.Write(d.ODT()) // fails only if the client has gone
	return webapi.Written, nil
}

func addVote(d *document.Document, p *meetpb.Poll, zone *time.Location) {
	language, words := web.LanguageOf(d.Language), d.VoteTexts()
	title := func(text string) {
		d.Add(document.Body)
		d.Continue(document.Bold, text)
	}
	d.Add(document.Heading, p.Question)
	d.Add(document.Body, time.UnixMilli(p.ClosedMs).In(zone).Format("2006-01-02 15:04 MST"))
	d.AddResult(resultOf(p))
	if len(p.Roll) > 0 {
		title(language.Text("voteRoll"))
	}
	for _, v := range p.Roll {
		name, ballot := cmp.Or(v.Name, language.Text("voteErased")), language.Text("voteDidNotVote")
		if v.ProxyFor != "" {
			name = language.Text("voteByProxy", "{name}", v.ProxyFor, "{holder}", name)
		}
		switch {
		case v.Voted && p.Kind == meetpb.Poll_ROLL_CALL:
			ballot = words.Choices()[v.Choice]
		case v.Voted:
			ballot = language.Text("voteDidVote")
		}
		d.Add(document.Item, name+words.Colon, ballot)
	}
	if len(p.Receipts) > 0 {
		title(language.Text("voteReceipts"))
	}
	for _, r := range p.Receipts {
		d.Add(document.Item, r.Code+words.Colon, words.Choices()[r.Choice])
	}
}
