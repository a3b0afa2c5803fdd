// @ts-check
// The state of a call, and the pure step that changes it. Each part has a module with its type and its transitions.
import { initialChat, reconcileChat } from "./chat.js";
import { reconcileNotes } from "./chatnotes.js";
import { reconcileComposer } from "./composer.js";
import { initialCompanion, reconcileCompanion } from "./companion.js";
import { reconcileDelivery } from "./delivery.js";
import { initialKeys, reconcileKeys } from "./encryption.js";
import { announceHands } from "./hands.js";
import { initialNamesakes, reconcileNamesakes } from "./namesakes.js";
import { initialNotices, reconcileNotices } from "./notices.js";
import { initialPeople, reconcilePeople } from "./people.js";
import { announcePrivacy } from "./privacy.js";
import { initialProblems } from "./problems.js";
import { initialReactions, reconcileReactions } from "./reactions.js";
import { initialRoomMicrophone, reconcileRoomMicrophone } from "./roommicrophone.js";
import { announceUnseenCamera } from "./selfview.js";
import { remindOfSpeakerMute } from "./speakermute.js";
import { initialSpokenLanguage, reconcileSpokenLanguage } from "./spokenlanguage.js";
import { announcePresenter, initialStage, reconcileStage } from "./stage.js";
import { next } from "./store.js";
import { initialSubtitles, reconcileSubtitles } from "./subtitles.js";
import { reconcileTransfers } from "./transfers.js";
import { reconcileUnsent } from "./unsent.js";
import { anticipateSizes, reconcileSizes } from "./videosizes.js";

/**
 * @typedef {object} CallState
 * @property {number} now the time of the last step in ms, on a monotonic clock
 * @property {number} serverTime the same moment on the node's clock, in Unix ms
 * @property {Effect[]} effects what the last step asks for; see emit
 * @property {number} wakeAt when the state next changes by itself; see isDue
 * @property {Meeting} meeting
 * @property {boolean} entered the first join has succeeded, and the call has replaced the lobby
 * @property {boolean} arriving the user has been moved to another room, and is not connected there yet
 * @property {import("../client/session.js").Room} room the client's latest report
 * @property {Devices} devices the device controller's latest report
 * @property {Window} window
 * @property {import("./preferences.js").Preferences} preferences
 * @property {string} panel the ID of the open side panel, or ""
 * @property {boolean} cameraMenuOpen
 * @property {{lowering: boolean, floorGivenAt: number}} floor lowering is set while the user's last request was to
 *   lower their hand
 * @property {import("./chat.js").Chat} chat
 * @property {import("./drafts.js").Drafts} drafts the composer's, and the unsent messages
 * @property {import("./namesakes.js").Namesakes} namesakes
 * @property {import("./encryption.js").Keys} keys
 * @property {import("./notices.js").Notices} notices
 * @property {import("./problems.js").Problems} problems
 * @property {import("./people.js").People} people
 * @property {import("./stage.js").Stage} stage
 * @property {import("./reactions.js").Reactions} reactions
 * @property {import("./subtitles.js").Subtitles} subtitles
 * @property {import("./spokenlanguage.js").SpokenLanguage} spokenLanguage
 * @property {import("./roommicrophone.js").RoomMicrophone} roomMicrophone
 * @property {import("./companion.js").Companion} companion
 * @property {ReadonlyMap<string, number>} links the RTT from the user's node to each other node, in ms
 *
 * @typedef {object} Meeting
 * @property {string} id
 * @property {string} title
 * @property {string} invitation a link with which others can join, or ""
 * @property {boolean} [streamed] the room's recording includes a live stream
 * @property {string} [splitRoom] the name of a room whose participants are away in groups
 *
 * @typedef {import("./model/model.js").State & {tracks: Record<InputName, MediaStreamTrack | null>}} Devices an input
 *   has a track while it is on
 *
 * @typedef {object} Window
 * @property {boolean} hidden the tab is in the background
 * @property {boolean} narrow an open panel covers the tiles
 * @property {boolean} compact the toolbar has room for six controls
 * @property {boolean} sideways a phone in landscape orientation
 * @property {boolean} floating picture-in-picture is open
 * @property {number} pixelRatio
 * @property {number} width in px, when the call started
 * @property {number} height
 * @property {number} gridWidth in px, or 0 until the grid has been drawn
 * @property {number} gridHeight
 * @property {number} cardsHeight
 *
 * @typedef {{type: "device", event: import("./model/model.js").Event}
 *   | {type: "deliver", id: string, packets: object[]}
 *   | {type: "deliverSealed", message: import("../client/outbox.js").Outgoing}
 *   | {type: "note"} & import("./chatnotes.js").Queued
 *   | {type: "decide", decision: import("../client/encryption/orders.js").Decision}
 *   | {type: "attributes", attributes: Record<string, string>}
 *   | {type: "watch" | "listAll" | "takeAudio" | "chime" | "resumeSubtitles"}
 *   | {type: "markCompanion", value: string}
 *   | {type: "receiveAudio", on: boolean}
 *   | {type: "releaseAudio"}
 *   | {type: "cue", name: Cue}
 *   | {type: "focus", ids: string[]}
 *   | {type: "fullScreen", on: boolean}} Effect ../call.js carries them out
 *
 * @typedef {"knock" | "admitted" | "hand" | "message"} Cue
 */

/** @import { InputName } from "./model/model.js" */

/**
 * @param {Pick<CallState, "meeting" | "room" | "devices" | "preferences">} start
 * @param {boolean} [viaService] see Companion
 * @returns {CallState}
 */
export const initialCall = (start, viaService = false) => ({
  ...start, now: 0, serverTime: 0, effects: [], wakeAt: Infinity, entered: false, arriving: false,
  window: {
    hidden: false, narrow: false, compact: false, sideways: false, floating: false, pixelRatio: 1,
    width: 0, height: 0, gridWidth: 0, gridHeight: 0, cardsHeight: 0,
  },
  companion: initialCompanion(start.preferences, viaService),
  panel: "", cameraMenuOpen: false, floor: { lowering: false, floorGivenAt: -Infinity }, links: new Map(),
  chat: initialChat(), drafts: {}, namesakes: initialNamesakes(),
  notices: initialNotices(), problems: initialProblems(), people: initialPeople(),
  stage: initialStage(), reactions: initialReactions(), subtitles: initialSubtitles(),
  spokenLanguage: initialSpokenLanguage(), roomMicrophone: initialRoomMicrophone(), keys: initialKeys(),
});

/**
 * These run after every transition, in this order. They derive what follows from the state or from its change, so that
 * no transition has to remember it.
 * @type {((state: CallState, before: Readonly<CallState>) => void)[]}
 */
const RECONCILERS = [
  reconcileCompanion, remindOfSpeakerMute,
  reconcileChat, announcePrivacy, reconcileSubtitles, reconcileSpokenLanguage, reconcileRoomMicrophone, reconcileStage,
  reconcileSizes, reconcilePeople, announceHands, announcePresenter, announceUnseenCamera, reconcileReactions,
  reconcileKeys, reconcileNamesakes, reconcileDelivery, reconcileNotes, reconcileComposer, reconcileTransfers,
  reconcileUnsent, reconcileNotices,
];

/**
 * Returns the state that follows a transition, with the effects to carry out.
 * @template {unknown[]} Args
 * @param {Readonly<CallState>} before
 * @param {{now: number, serverTime: number}} clock
 * @param {import("./store.js").Transition<CallState, Args>} transition
 * @param {Args} args
 * @returns {CallState}
 */
export function step(before, clock, transition, ...args) {
  return next(before, (/** @type {CallState} */ state) => {
    Object.assign(state, clock, { effects: [], wakeAt: Infinity });
    transition(state, ...args);
    if (state.entered) for (const reconcile of RECONCILERS) reconcile(state, before);
    else anticipateSizes(state, before);
  });
}
