// @ts-check
// A participant, as the page sees them: the node's ParticipantInfo, with its attributes read.
import { listedName } from "./encryption/members.js";
import { Attribute, Kind, Source } from "./messages.js";

/** @import { ParticipantInfo, ParticipantPermission, TrackInfo } from "./messages.js" */

/**
 * It is never changed, only replaced.
 * @typedef {object} Participant
 * @property {string} identity
 * @property {string} sid changes when they rejoin
 * @property {number} version
 * @property {number} joinedAtMs
 * @property {string} name
 * @property {string} shortName the name without a guest's suffix, for places that show the role separately
 * @property {"host" | "cohost" | ""} role
 * @property {boolean} guest
 * @property {boolean} suffixed shortName has a guest's suffix after all, so it needs no mark
 * @property {boolean} phone
 * @property {boolean} external
 * @property {boolean} interpreter of sign language
 * @property {string} companion in a meeting room: the identity of the participant with its audio, or "true"; else ""
 * @property {boolean} confirms their client confirms a private message, and deletes it on request
 * @property {string} webinar "audience" or "presenter", or "" outside a webinar
 * @property {number} hand when the hand was raised, in Unix ms, or 0
 * @property {Record<string, string>} attributes
 * @property {ParticipantPermission | undefined} permission
 * @property {TrackInfo[]} tracks
 * @property {string} region
 * @property {string} node
 * @property {boolean} speaking
 * @property {number} level of the voice, from 0 to 1
 * @property {Quality} quality of their connection, as their node reports it
 * @property {boolean} lost their node does not reach ours
 *
 * @typedef {"good" | "fair" | "poor" | ""} Quality "" if it is unknown
 */

/** In characters. A date in ISO 8601 has at most 35. */
const DATE_LENGTH_LIMIT = 40;

/**
 * @param {ParticipantInfo} info
 * @param {Participant} [known] their previous entry, which has what other messages have reported
 * @param {boolean} [encrypted] the meeting is, so every screen shows the name that the signed list has too
 * @returns {Participant}
 */
export function participantOf(info, known, encrypted = false) {
  const { identity, sid, version, joinedAtMs, attributes, permission, tracks, region, node } = info;
  const given = info.name || identity, name = encrypted ? listedName(given) : given;
  const raised = attributes[Attribute.HAND] ?? "";
  // A participant who can edit their own attributes could claim any role, and so has none.
  const trusted = permission && !permission.canUpdateMetadata ? attributes : {};
  const role = trusted[Attribute.ROLE], guest = trusted[Attribute.GUEST] === "true";
  return {
    identity, sid, version, joinedAtMs, attributes, permission, tracks, region, node, name, guest,
    shortName: (guest && !encrypted && trusted[Attribute.NAME]) || name,
    suffixed: guest && encrypted, role: role === "host" || role === "cohost" ? role : "",
    phone: info.kind === Kind.SIP,
    external: trusted[Attribute.AFFILIATION] === "external",
    interpreter: trusted[Attribute.INTERPRETER] === "true",
    companion: attributes[Attribute.COMPANION] ?? "",
    // Only a meeting's participants may answer while they cannot write.
    confirms: Boolean(info.chatNotes)
      && (Attribute.SEAT in trusted || (maySendData({ permission }) && mayWritePrivately({ attributes }))),
    webinar: attributes[Attribute.WEBINAR] ?? "",
    hand: (raised.length <= DATE_LENGTH_LIMIT && Date.parse(raised)) || 0,
    speaking: known?.speaking ?? false, level: known?.level ?? 0, quality: known?.quality ?? "",
    lost: Boolean(known?.lost && known.node === node),
  };
}

/** Stands for the user until the node has answered the join. */
export const NOBODY = participantOf(/** @type {ParticipantInfo} */ ({
  identity: "", sid: "", attributes: {}, tracks: /** @type {TrackInfo[]} */ ([]), region: "", node: "",
}));

/**
 * @param {Pick<Participant, "permission">} participant
 * @param {number} source
 */
export function mayPublish({ permission }, source) {
  if (!permission) return true;
  const { canPublish, canPublishSources: sources } = permission;
  return canPublish && (!sources.length || sources.includes(source)); // an empty list allows all
}

/**
 * Returns what all identities of one person have in common. The meeting service gives each tab its own, and a new one
 * after a departure, but signs into each a pseudonym of the account or the browser.
 * @param {string} identity
 */
export const personOf = (identity) => identity.replace(/^(?:host|user|guest)-([a-z2-7]{16})-\w+$/, "person/$1");

/** @param {Pick<Participant, "permission">} participant */
export const maySendData = ({ permission }) => permission?.canPublishData ?? true;

/** @param {Pick<Participant, "attributes">} participant */
export const mayWritePrivately = ({ attributes }) => !attributes[Attribute.PRIVATE_CHAT_OFF];

/** @param {Participant} participant */
export const maySetAttributes = ({ permission }) => permission?.canUpdateMetadata ?? true;

/**
 * The node tells a webinar's audience only about the stage.
 * @param {Participant} participant
 */
export const inAudience = ({ webinar }) => webinar === "audience";

/**
 * @param {Participant} participant
 * @param {number} source
 */
export const trackOf = ({ tracks }, source) => tracks.find((track) => track.source === source);

/**
 * Reports whether nobody can hear a participant.
 * @param {Participant} participant
 */
export const microphoneOff = (participant) => trackOf(participant, Source.MICROPHONE)?.muted ?? true;
