package migrate

import (
	"slices"
	"strings"
)

// internalNetworks holds the multicast addresses, and the special-purpose addresses of IANA's registries (RFC 6890) that
// are not globally reachable or that embed an IPv4 address. The node applies its lists to the IPv4 address in
// 64:ff9b::/96 by itself.
var internalNetworks = strings.Fields(`0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24
	192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 ::/96 64:ff9b:1::/48
	100::/64 2001::/23 2001:db8::/32 2002::/16 3fff::/20 5f00::/16 fc00::/7 fe80::/9 ff00::/8`)

const (
	denyText = "`destinations.deny`, for every kind of destination in a request"
	// denyWarning is needed because LiveKit has a separate setting for each kind of destination.
	denyWarning = "destinations.deny applies to all webhooks, S3 endpoints, streams, URL inputs and SIP trunks in requests, " +
		"and not to webhook.urls or record.s3; add the internal servers that requests name to destinations.allow"
)

func (t *translation) webhookDestinations() {
	const private, blocked, allowed = "webhook.block_private_addresses", "webhook.blocked_cidrs", "webhook.allowed_cidrs"
	if t.flag(private) {
		t.deny(internalNetworks, private)
	}
	if list := t.networkTexts(blocked); len(list) > 0 {
		t.deny(list, blocked)
	}
	if list := t.networkTexts(allowed); len(list) > 0 && len(t.Config.Destinations.Deny) > 0 {
		// LiveKit's list holds exceptions, whereas destinations.allow denies whatever it omits.
		t.set("destinations.allow", append([]string{"0.0.0.0/0", "::/0"}, list...), allowed)
	}
}

// denyingInternal returns a rule for the keys of a service that forbid internal destinations.
func denyingInternal(keys string) rule {
	r := rule{keys: keys, outcome: Translated, text: denyText}
	r.apply = func(t *translation) {
		if on := slices.DeleteFunc(r.names(), func(key string) bool { return !t.flag(key) }); len(on) > 0 {
			t.denyInternal(on...)
		}
	}
	return r
}

// sipDestinations only warns about LiveKit's default, because translating it would also cut off internal S3 servers.
func (t *translation) sipDestinations() {
	const key = "allow_private_destinations"
	switch {
	case !t.has(key):
		t.Notes = append(t.Notes, Note{Attention, key + " (SIP)", "unlike LiveKit by default, a node calls trunks at internal addresses; to forbid that, set destinations.deny"})
	case !t.flag(key):
		t.denyInternal(key)
	}
}

// denyInternal drops the exceptions for webhooks, which would apply to this service too.
func (t *translation) denyInternal(from ...string) {
	t.deny(internalNetworks, from...)
	if len(t.Config.Destinations.Allow) > 0 {
		t.Config.Destinations.Allow = nil
		t.note(Attention, "webhook.allowed_cidrs is ignored, because its exceptions would also apply here", from...)
	}
}

func (t *translation) deny(networks []string, from ...string) {
	var all []string
	for _, p := range t.Config.Destinations.Deny {
		if !slices.Contains(networks, p.String()) {
			all = append(all, p.String())
		}
	}
	t.set("destinations.deny", append(all, networks...), from...)
	t.note(Attention, denyWarning, from...)
}

func (t *translation) networkTexts(key string) (out []string) {
	for _, p := range t.networks(key) {
		out = append(out, p.String())
	}
	return out
}
