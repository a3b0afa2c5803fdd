// Package pagev130 translates between the messages of livekit/page.proto and their spelling up to v1.3.0, which reused
// LiveKit's fields. Nodes need it for pages of those releases, and for any page behind such an entry node. The page's
// counterpart is node/web/page/client/v130.js.
package pagev130

import (
	"slices"
	"strings"

	"maille/proto/livekit"
	"maille/proto/oneof"
)

// A request was a subscription to one of these track sids. ServerInfo.debug_info listed those on offer.
const (
	sharedAudio = "TR_shared_audio"
	fullRoster  = "TR_full_roster"
	// undecodablePrefix preceded a video's sid in an unsubscription, which has no effect on a node of v1.3.0.
	undecodablePrefix = "TR_undecodable:"
)

// A notification was a successful RequestResponse with one of these messages.
const (
	receiptMessage     = "data" // request_id held the sequence number
	recordsChatMessage = "chat"
)

// UpgradeRequest returns the requests that req stands for, which is usually only req. It modifies req.
func UpgradeRequest(req *livekit.SignalRequest) []*livekit.SignalRequest {
	if state := req.GetSyncState(); state != nil {
		for _, extension := range extract(state.Subscription) {
			state.SharedAudio = state.SharedAudio || extension.GetSharedAudio().GetEnabled()
		}
	}
	u := req.GetSubscription()
	requests := extract(u)
	if len(requests) > 0 && len(u.TrackSids)+len(u.ParticipantTracks) == 0 {
		return requests
	}
	return append(requests, req)
}

// extract removes the sids that are not tracks from u, and returns them as requests.
func extract(u *livekit.UpdateSubscription) (requests []*livekit.SignalRequest) {
	if u == nil {
		return nil
	}
	// The page sends one at a time. Dropping repetitions keeps one message from causing thousands of requests.
	var shared, roster, undecodable *livekit.SignalRequest
	u.TrackSids = slices.DeleteFunc(u.TrackSids, func(sid string) bool {
		switch video, isReport := strings.CutPrefix(sid, undecodablePrefix); {
		case sid == sharedAudio:
			shared = livekit.Request(&livekit.SharedAudioRequest{Enabled: u.Subscribe})
		case sid == fullRoster:
			roster = livekit.Request(new(livekit.FullRosterRequest))
		case isReport:
			undecodable = livekit.Request(&livekit.UndecodableVideo{TrackSid: video})
		default:
			return false
		}
		return true
	})
	for _, req := range []*livekit.SignalRequest{shared, roster, undecodable} {
		if req != nil {
			requests = append(requests, req)
		}
	}
	return requests
}

// DowngradeResponse respells res in place. It returns a response that must follow res, or nil.
func DowngradeResponse(res *livekit.SignalResponse) (following *livekit.SignalResponse) {
	if receipt := res.GetDataReceipt(); receipt != nil {
		oneof.Set(res, &livekit.RequestResponse{RequestId: receipt.Sequence, Message: receiptMessage})
	}
	info := livekit.ServerInfoOf(res)
	features := info.GetPageFeatures()
	if features == nil {
		return nil
	}
	var offered []string
	if features.SharedAudio {
		offered = append(offered, sharedAudio)
	}
	if features.FullRoster {
		offered = append(offered, fullRoster)
	}
	info.DebugInfo, info.PageFeatures = strings.Join(offered, " "), nil
	if !features.RecordsChat {
		return nil
	}
	return livekit.Respond(&livekit.RequestResponse{Message: recordsChatMessage})
}

// Features returns the requests that a node of any release offers. It is for the load tester, which needs no others.
func Features(info *livekit.ServerInfo) *livekit.PageFeatures {
	if features := info.GetPageFeatures(); features != nil {
		return features
	}
	offered := strings.Fields(info.GetDebugInfo())
	return &livekit.PageFeatures{
		SharedAudio: slices.Contains(offered, sharedAudio), FullRoster: slices.Contains(offered, fullRoster),
	}
}

// DowngradeRequest respells one of the page's own requests, and returns any other as it is.
func DowngradeRequest(req *livekit.SignalRequest) *livekit.SignalRequest {
	subscription := func(sid string, subscribe bool) *livekit.SignalRequest {
		return livekit.Request(&livekit.UpdateSubscription{TrackSids: []string{sid}, Subscribe: subscribe})
	}
	switch m := req.Message.(type) {
	case *livekit.SignalRequest_SharedAudio:
		return subscription(sharedAudio, m.SharedAudio.GetEnabled())
	case *livekit.SignalRequest_FullRoster:
		return subscription(fullRoster, true)
	case *livekit.SignalRequest_UndecodableVideo:
		return subscription(undecodablePrefix+m.UndecodableVideo.GetTrackSid(), false)
	}
	return req
}
