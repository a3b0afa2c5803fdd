package config

import (
	"errors"
	"strings"
)

// CheckSIPSource returns an error if no call can come from an entry in a trunk's list of addresses.
func CheckSIPSource(s string) error {
	p, err := ParseNetwork(s)
	switch a := p.Addr(); {
	case err != nil:
		return errors.New("is not an IP address or network")
	case strings.Contains(s, "%"):
		return errors.New("has an IPv6 zone")
	case a.Is4In6():
		return errors.New("is an IPv4 address in IPv6 form: use the IPv4 form")
	case a.IsMulticast(), a.IsUnspecified() && p.IsSingleIP():
		return errors.New("cannot be the source of a call: list the provider's addresses")
	}
	return nil
}

// CheckSIPNumber returns an error if an entry in a list of numbers can never be the user part of a SIP URI.
func CheckSIPNumber(s string) error {
	scheme, _, hasScheme := strings.Cut(strings.ToLower(s), ":")
	if hasScheme && (scheme == "sip" || scheme == "sips" || scheme == "tel") || strings.ContainsAny(s, "@<>") {
		return errors.New("is not a phone number or a SIP user name: remove the scheme, the host and angle brackets")
	}
	return nil
}

// sipEntries refuses a trunk's list if none of its entries can match a call. One valid entry is enough, so that a node
// whose trunk works keeps starting.
func (v *validation) sipEntries(trunk int, key string, list []string, check func(string) error) {
	var err error
	for _, s := range list {
		if err = check(s); err == nil {
			return
		}
	}
	if err != nil {
		v.invalid("sip.trunks", "entry %d could never take a call: the last of its %s %v", trunk, key, err)
	}
}
