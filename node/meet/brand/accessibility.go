package brand

import (
	"cmp"

	"maille/node/config"
)

// Statement is what the page receives of the accessibility statement.
type Statement struct {
	Status       string   `json:"status"`
	Organisation string   `json:"organisation,omitempty"`
	ContactURL   string   `json:"contact_url,omitempty"`
	Date         string   `json:"date,omitempty"`
	Audit        string   `json:"audit,omitempty"`
	Barriers     []string `json:"barriers,omitempty"`
	PlanURL      string   `json:"plan_url,omitempty"`
}

// StatementOf takes a validated configuration.
func StatementOf(m config.Meetings) Statement {
	s := Statement(m.Accessibility)
	s.Status, s.ContactURL = cmp.Or(s.Status, config.NotCompliant), cmp.Or(s.ContactURL, m.Brand.HelpURL)
	return s
}
