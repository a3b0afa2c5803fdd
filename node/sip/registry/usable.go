package registry

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"maille/node/config"
	"maille/proto/livekit"
)

// The functions in this file refuse values with which no call could work. old is the stored trunk or rule, or nil. A value
// that it already has is accepted, because v1.4.0 stores such values, and the other fields must remain editable.

func checkUsableInbound(old, t *livekit.SIPInboundTrunkInfo) error {
	return cmp.Or(
		checkAdded("allowed_addresses", old.GetAllowedAddresses(), t.AllowedAddresses, config.CheckSIPSource),
		checkAdded("numbers", old.GetNumbers(), t.Numbers, config.CheckSIPNumber),
		checkAdded("allowed_numbers", old.GetAllowedNumbers(), t.AllowedNumbers, config.CheckSIPNumber),
	)
}

// checkUsableOutbound accepts any number, because an outbound trunk's is only presented, and never matched.
func checkUsableOutbound(old, t *livekit.SIPOutboundTrunkInfo) error {
	return checkAdded("address", []string{old.GetAddress()}, []string{t.Address}, checkHostPort)
}

func checkUsableRule(old, rule *livekit.SIPDispatchRuleInfo) error {
	return cmp.Or(
		checkAdded("numbers", old.GetNumbers(), rule.Numbers, config.CheckSIPNumber),
		checkAdded("inbound_numbers", old.GetInboundNumbers(), rule.InboundNumbers, config.CheckSIPNumber),
	)
}

func checkAdded(field string, old, values []string, check func(string) error) error {
	for _, s := range values {
		if err := check(s); err != nil && !slices.Contains(old, s) {
			return invalid("%s contains %.64q, which %v", field, s, err)
		}
	}
	return nil
}

func checkHostPort(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), "5060"
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return errors.New("has no port between 1 and 65535 after its colon")
	}
	if _, err := netip.ParseAddr(host); err != nil && (host == "" || strings.ContainsAny(host, ":[]%")) {
		return errors.New("has no valid host: set it to the SIP provider's host or host:port")
	}
	return nil
}
