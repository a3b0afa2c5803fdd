// @ts-check
// Names for the identities in the session history. It knows only those of the meeting service's users, but a running
// room knows the name of everyone who is present.
import { get } from "../client/api.js";

/** @import { Rating, RoomDetails, Sample, Session } from "../client/types.js" */

/** The running rooms that one view asks for names. Each request reaches all nodes of its room. */
const ROOM_LIMIT = 10;

/** @type {(roomSid?: string, identity?: string) => string} */
const keyOf = (roomSid, identity) => `${roomSid} ${identity}`;

/**
 * @param {RoomDetails} room
 * @returns {Map<string, string>} the names of those who are present, by identity
 */
export const namesIn = ({ nodes = [] }) => new Map(nodes.flatMap(({ participants = [] }) =>
  participants.flatMap(({ identity, name }) => (name && name !== identity ? [[identity, name]] : []))));

/**
 * Names the participants of sessions, and the speakers whom they blame.
 * @param {Session[]} sessions
 * @param {Sample[]} samples of the first session
 */
export async function addNames(sessions, samples = []) {
  const running = [...new Set(sessions.flatMap(({ live, room }) => (live && room ? [room] : [])))].slice(0, ROOM_LIMIT);
  /** @type {RoomDetails[]} one that has just closed has no names to add */
  const rooms = await Promise.all(running.map((room) => get("room", { room }).catch(() => ({}))));
  /** @type {Map<string, string>} */
  const names = new Map();
  for (const room of rooms) {
    for (const [identity, name] of namesIn(room)) names.set(keyOf(room.room?.sid, identity), name);
  }
  for (const s of sessions) if (s.user_name) names.set(keyOf(s.room_sid, s.identity), s.user_name);
  for (const s of sessions) {
    s.user_name = names.get(keyOf(s.room_sid, s.identity));
    for (const rating of [s.verdict ?? {}, ...s.findings ?? [], ...s === sessions[0] ? samples : []]) {
      nameSpeaker(rating, names.get(keyOf(s.room_sid, rating.culprit)));
    }
  }
}

/**
 * The identity stays, because participants can choose their names.
 * @param {Rating & {text?: string}} rating
 * @param {string} [name]
 */
function nameSpeaker(rating, name) {
  const { cause, culprit } = rating;
  if (cause !== "SPEAKER_UPLINK" || !name) return;
  rating.culprit = `${name} (${culprit})`;
  rating.text = rating.text?.replace(`from ${culprit}`, () => `from ${rating.culprit}`);
}
