// Package label gives each join its usage label: the name of the participant's organisation, from those that the
// configuration lists. The label depends only on what a backend has signed and on the client's verified address. Nodes
// keep it in refreshed tokens, so it stays the same through resumes, takeovers and moves to other rooms.
package label

import (
	"cmp"
	"net/netip"

	"maille/node/config"
	"maille/node/signal"
)

// Assign sets j.Claims.Label, which is empty if no labels are configured. fromEntry is the label that the entry node has
// chosen for a proxied join, or "".
func Assign(c *config.Config, j *signal.Join, fromEntry string) {
	if label := choose(c.Current(), j, fromEntry); label != j.Claims.Label {
		j.Claims = j.Claims.Clone()
		j.Claims.Label = label
	}
}

func choose(c *config.Config, j *signal.Join, fromEntry string) string {
	switch u := c.Usage; {
	case !u.Labelled():
		return ""
	case u.Has(j.Claims.Label):
		return j.Claims.Label
	case u.Has(fromEntry):
		return fromEntry
	}
	return cmp.Or(byAttribute(c.Usage, j), c.Usage.Networks.NameOf(verifiedAddress(c, j)), config.OtherLabel)
}

func byAttribute(u config.Usage, j *signal.Join) string {
	// A token from a node has the session's latest attributes, which the client may have set.
	if u.Attribute == "" || j.Claims.Session != nil || j.Claims.Moved {
		return ""
	}
	return u.LabelOfValue(j.SignedAttributes[u.Attribute])
}

// verifiedAddress prefers the route to Join.RemoteAddr, which is a private address if an organisation's own proxy has
// added it to X-Forwarded-For. It returns "" if no address can be trusted.
func verifiedAddress(c *config.Config, j *signal.Join) string {
	if j.AddrVerified {
		return j.RemoteAddr
	}
	addr, err := netip.ParseAddr(j.Route.Client(c.TrustsProxy))
	if err != nil || c.TrustsProxy(addr) {
		return ""
	}
	return addr.String()
}
