package monthly

import (
	"fmt"
	"strconv"
	"strings"

	adminpb "maille/proto/admin"
)

// dialect is a form of CSV. Cells are months, numbers and valid labels, so none needs quotes or can be a formula.
type dialect struct {
	separator, decimalPoint  string
	monthHeader, labelHeader string
}

var (
	english = dialect{
		separator: ",", decimalPoint: ".",
		monthHeader: "month,meetings,participants,participant_minutes,poor_calls_percent",
		labelHeader: "month,label,meetings,participants,participant_minutes,failed_joins,poor_calls_percent",
	}
	// Excel reads the accents as UTF-8 only after a byte order mark.
	french = dialect{
		separator: ";", decimalPoint: ",",
		monthHeader: "\ufeffmois;réunions;participants;minutes de participation;appels de mauvaise qualité (%)",
		labelHeader: "\ufeffmois;libellé;réunions;participants;minutes de participation;connexions échouées;appels de mauvaise qualité (%)",
	}
)

func (d dialect) byMonth(months []*adminpb.UsageMonth) []string {
	lines := []string{d.monthHeader}
	for _, m := range months {
		l := totalOf(m)
		lines = append(lines, d.line(m.Month, number(l.Meetings), number(l.Participants), minutes(l), d.poorShare(l)))
	}
	return lines
}

func (d dialect) byLabel(months []*adminpb.UsageMonth) []string {
	lines := []string{d.labelHeader}
	for _, m := range months {
		for _, l := range m.Labels {
			lines = append(lines, d.line(m.Month, l.Label, number(l.Meetings), number(l.Participants), minutes(l), number(l.FailedJoins), d.poorShare(l)))
		}
	}
	return lines
}

func (d dialect) line(cells ...string) string { return strings.Join(cells, d.separator) }

func number(n int64) string { return strconv.FormatInt(n, 10) }

func minutes(l *adminpb.UsageLabel) string {
	return fmt.Sprintf("%.0f", float64(l.ParticipantSeconds)/60)
}

// poorShare is empty if it is unknown, which is not 0.
func (d dialect) poorShare(l *adminpb.UsageLabel) string {
	if l.RatedCalls == 0 {
		return ""
	}
	return strings.Replace(fmt.Sprintf("%.1f", 100*float64(l.PoorCalls)/float64(l.RatedCalls)), ".", d.decimalPoint, 1)
}
