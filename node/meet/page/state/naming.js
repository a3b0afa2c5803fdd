// @ts-check
// Names that change during a call: a guest corrects their own, and a host or co-host names a phone caller.
import { t } from "../../../web/page/i18n.js";
import { SMALL_MEETING_LIMIT, notify } from "../../../web/page/state/extension.js";

/** @import { Participant, Room } from "../../../web/page/client/extension.js" */

/** In characters, as on the server. */
export const NAME_LIMIT = 60;

/**
 * The server checks each request again. A signed-in user's name is that of their account.
 * @param {Participant} self
 * @param {Participant} participant
 * @returns {"renameSelf" | "nameCaller" | ""} the key of the action's label, or "" if there is none
 */
export function namingOffer(self, participant) {
  if (participant.identity === self.identity) return self.guest ? "renameSelf" : "";
  return self.role && participant.phone ? "nameCaller" : "";
}

/**
 * In a large meeting, only hosts and co-hosts are notified.
 * @param {Room} room
 * @param {Room} before
 * @returns {string[]} a sentence for each other participant whose name has changed
 */
function describeRenames({ self, participants, count }, before) {
  if (participants === before.participants || (count > SMALL_MEETING_LIMIT && !self.role)) return [];
  return [...participants.values()].flatMap(({ identity, name, shortName }) => {
    // The full name also changes with the language of a guest's suffix.
    const former = before.participants.get(identity), renamed = former && former.shortName !== shortName;
    return renamed && identity !== self.identity ? t("renamed", { former: former.name, name }) : [];
  });
}

export class Naming {
  #renamed;

  /**
   * @param {import("../client/api.js").MeetingClient} client
   * @param {import("../../../web/page/state/extension.js").CallStore} call
   * @param {(name: string) => void} renamed receives the user's new name, as the server has cleaned it
   */
  constructor(client, call, renamed) {
    this.client = client;
    this.call = call;
    this.#renamed = renamed;
    call.subscribe(({ room }, before) => {
      for (const text of describeRenames(room, before.room)) call.update(notify, text, { important: true });
    });
  }

  /** @param {string} typed */
  async renameSelf(typed) {
    const { name } = await this.client.post("/name", { name: typed });
    this.#renamed(name);
    this.call.update(notify, t("renamedSelf", { name }));
  }

  /**
   * The notice that the others get confirms it.
   * @param {string} identity
   * @param {string} name
   */
  nameCaller(identity, name) { return this.client.post("/name", { identity, name }); }
}
