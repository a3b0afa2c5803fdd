package polls

import (
	"time"

	"maille/node/document"
	"maille/node/meet/council/decisionrecord"
	"maille/node/meet/webapi"
)

// report sends the record of decisions as a word processor's document, in the parameters' language and time zone.
func (s *Service) report(c *webapi.Call) (any, error) {
	language := c.Language()
	zone, err := time.LoadLocation(webapi.Truncate(c.R.URL.Query().Get("zone"), webapi.NameLimit))
	if err != nil {
		zone = time.UTC
	}
	record := decisionrecord.New(language, zone, c.Meeting.Title)
	for _, row := range s.closed(c.Meeting.Id) {
		record.Add(row.Value, resultOf(row.Value))
	}
	s.api.Audit(c, "GET /poll-report", nil)
	c.W.Header().Set("Content-Type", document.ODTType)
	webapi.NameFile(c.W, "attachment", "odt", c.Meeting.Title, language.Text("recordTitle"))
	_, _ = c.W.Write(record.Finish().ODT()) // fails only if the client has gone
	return webapi.Written, nil
}
