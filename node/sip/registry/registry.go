// Package registry stores the SIP trunks and dispatch rules that backends create, and serves the API methods that
// manage them. A change is committed through Raft and fails without a quorum. Reads are local, so phone calls work
// without a quorum.
package registry

import (
	"log/slog"

	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/config"
	"maille/node/limits/destination"
	"maille/node/store"
	"maille/proto/livekit"
)

const (
	// maxRules allows one rule for each meeting of a large deployment, since La Suite Meet creates a rule per meeting.
	// Such a rule takes about 200 bytes, so maxRulesSize leaves space for metadata and room settings.
	maxRules     = 100_000
	maxRulesSize = 64 << 20
	// maxTrunks and maxTrunksSize limit inbound and outbound trunks separately. The source address of every SIP packet
	// is checked against all inbound trunks.
	maxTrunks     = 10_000
	maxTrunksSize = 8 << 20
)

// The spaces for store.Tx.Lock, in locking order.
const (
	idLocks  = "sip-id"
	pinLocks = "sip-pin"
)

var (
	ruleKind     = store.Kind{Name: "SIP dispatch rules", Prefix: "sip/rule/", MaxEntries: maxRules, MaxBytes: maxRulesSize, Life: store.Forever}
	inboundKind  = store.Kind{Name: "inbound SIP trunks", Prefix: "sip/trunk/", MaxEntries: maxTrunks, MaxBytes: maxTrunksSize, Life: store.Forever}
	outboundKind = store.Kind{Name: "outbound SIP trunks", Prefix: "sip/out/", MaxEntries: maxTrunks, MaxBytes: maxTrunksSize, Life: store.Forever}
)

// Registry gives a node access to the trunks and dispatch rules. It is safe for concurrent use.
type Registry struct {
	store    *store.Store
	rules    *store.Table[*livekit.SIPDispatchRuleInfo] // labelled by PIN and by room
	inbound  *trunkTable[*livekit.SIPInboundTrunkInfo, livekit.SIPInboundTrunkUpdate]
	outbound *trunkTable[*livekit.SIPOutboundTrunkInfo, livekit.SIPOutboundTrunkUpdate]
	lengths  *pinLengths
	usage    *scopeUsage

	config       config.Config
	configured   config.SIPTrunks
	destinations destination.Policy
	log          *slog.Logger
}

// New returns a Registry whose tables are kept in s.
func New(s *store.Store, c config.Config, destinations destination.Policy, log *slog.Logger) *Registry {
	r := &Registry{
		store: s,
		rules: store.NewTable(s, ruleKind, ruleLabels),

		config: c, configured: c.SIP.Trunks, destinations: destinations, log: log,
	}
	r.inbound = newTrunkTable(r, inboundKind, inboundFields, r.checkInbound, updatedInbound)
	r.outbound = newTrunkTable(r, outboundKind, outboundFields, r.checkOutbound, updatedOutbound)
	r.lengths, r.usage = newPINLengths(r), newScopeUsage(r)
	return r
}

// Methods returns the methods of the livekit.SIP service that manage trunks and dispatch rules.
func (r *Registry) Methods() map[string]api.Method {
	return map[string]api.Method{
		"SIP/CreateSIPDispatchRule": api.NewMethod(api.SIPAdmin, r.createRule),
		"SIP/UpdateSIPDispatchRule": api.NewMethod(api.SIPAdmin, r.updateRule),
		"SIP/ListSIPDispatchRule":   api.NewMethod(api.SIPAdmin, r.listRules),
		"SIP/DeleteSIPDispatchRule": api.NewMethod(api.SIPAdmin, r.deleteRule),

		"SIP/CreateSIPInboundTrunk": api.NewMethod(api.SIPAdmin, r.createInbound),
		"SIP/UpdateSIPInboundTrunk": api.NewMethod(api.SIPAdmin, r.updateInbound),
		"SIP/GetSIPInboundTrunk":    api.NewMethod(api.SIPAdmin, r.getInbound),
		"SIP/ListSIPInboundTrunk":   api.NewMethod(api.SIPAdmin, r.listInbound),

		"SIP/CreateSIPOutboundTrunk": api.NewMethod(api.SIPAdmin, r.createOutbound),
		"SIP/UpdateSIPOutboundTrunk": api.NewMethod(api.SIPAdmin, r.updateOutbound),
		"SIP/GetSIPOutboundTrunk":    api.NewMethod(api.SIPAdmin, r.getOutbound),
		"SIP/ListSIPOutboundTrunk":   api.NewMethod(api.SIPAdmin, r.listOutbound),

		"SIP/ListSIPTrunk":   api.NewMethod(api.SIPAdmin, r.listAllTrunks),
		"SIP/DeleteSIPTrunk": api.NewMethod(api.SIPAdmin, r.deleteTrunk),
	}
}

func values[M proto.Message](rows []store.Row[M]) []M {
	out := make([]M, len(rows))
	for i, row := range rows {
		out[i] = row.Value
	}
	return out
}
