// @ts-check
// Translates between the extensions of proto/livekit/page.proto and their spelling up to v1.3.0, which reused LiveKit's
// fields. A socket needs this if its entry node or its media node is that old. The nodes' side is proto/pagev130.
import { Outcome } from "./messages.js";

/** @import { PageFeatures, ServerInfo, SignalRequestInit, SignalResponse } from "./messages.js" */

/** A request was a subscription to one of these track sids. ServerInfo.debugInfo listed those on offer. */
const SHARED_AUDIO = "TR_shared_audio", FULL_ROSTER = "TR_full_roster", UNDECODABLE_PREFIX = "TR_undecodable:";
/** A notification was a successful RequestResponse with one of these messages. */
const RECEIPT = "data", RECORDS_CHAT = "chat";

/** Translates for one socket. */
export class V130 {
  /** @param {ServerInfo} [info] from the first message */
  constructor(info) {
    const offered = info?.debugInfo.split(" ") ?? [];
    /** @type {PageFeatures} the node announces the last two in later messages, if it has them */
    this.features = {
      sharedAudio: offered.includes(SHARED_AUDIO), fullRoster: offered.includes(FULL_ROSTER),
      dataReceipts: false, recordsChat: false,
    };
  }

  /**
   * @param {SignalResponse} response
   * @returns {SignalResponse | null} null if it only announced a feature
   */
  upgrade(response) {
    const notification = response.requestResponse?.reason === Outcome.OK ? response.requestResponse : undefined;
    switch (notification?.message) {
      case RECORDS_CHAT:
        this.features.recordsChat = true;
        return null;
      case RECEIPT:
        this.features.dataReceipts = true;
        return { dataReceipt: { sequence: notification.requestId } };
      default:
        return response;
    }
  }

  /**
   * @param {SignalRequestInit} request
   * @returns {SignalRequestInit}
   */
  downgrade(request) {
    const { sharedAudio, fullRoster, undecodableVideo, syncState } = request;
    if (sharedAudio) return { subscription: { trackSids: [SHARED_AUDIO], subscribe: sharedAudio.enabled } };
    if (fullRoster) return { subscription: { trackSids: [FULL_ROSTER], subscribe: true } };
    if (undecodableVideo) return { subscription: { trackSids: [UNDECODABLE_PREFIX + undecodableVideo.trackSid] } };
    if (!syncState?.sharedAudio) return request;
    // The page never subscribes automatically, so its SyncState lists the tracks that it wants.
    const trackSids = [SHARED_AUDIO, ...syncState.subscription?.trackSids ?? []];
    return { syncState: { ...syncState, sharedAudio: false, subscription: { trackSids, subscribe: true } } };
  }
}
