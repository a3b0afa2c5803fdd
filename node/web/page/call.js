// @ts-check
// Connects the pre-join form to the call. Every entry module, app.js or that of a feature, starts here.
import { Controller } from "./media/controller.js";
import { dismissPopovers } from "./browser/popovers.js";
import { download } from "./catalogue.js";
import { guardClicks } from "./ui/clickguard.js";
import { choose, use, t, translate, failure } from "./i18n.js";
import { Lobby } from "./lobby.js";
import { keepLongPastes } from "./ui/longpaste.js";
import { Meeting } from "./meeting.js";
import { memory } from "./names.js";
import { connectOptions } from "./options.js";
import { order } from "./client/regions.js";
import { Session } from "./client/session.js";

/**
 * @typedef {object} Admission
 * @property {string} token
 * @property {string} [room] identifies the meeting, if the form does not
 * @property {string} [title] defaults to the room name
 * @property {string} [invitation] a link with which others can join; without one, the page offers none
 * @property {import("./media/controller.js").Call["renew"]} [renew] for a token that no longer works after an outage
 *
 * @typedef {object} Choice what the user has entered in the form
 * @property {string} name
 * @property {string} room
 * @property {string} token
 * @property {string} region
 *
 * @typedef {object} Extension what an entry module supplies. It can also fill the elements whose IDs end in "-extra".
 * @property {Partial<Choice>} wish the form's initial values
 * @property {("room" | "name")[]} [fixed] fields that the user cannot change
 * @property {boolean} [needsToken] shows the token field
 * @property {(choice: Choice) => Promise<Admission | null>} admit may take minutes, during which the preview continues;
 *   null cancels the join
 * @property {() => string} [room] what Admission.room will be
 * @property {(meeting: Meeting) => void} [started]
 * @property {(meeting: Meeting) => void} [leave] replaces the action of the Leave button
 * @property {(meeting: Meeting) => void} [changed] called after each redraw
 * @property {(why: import("./state/model/model.js").Failure | null) => void} [ended] replaces the return to the form; why is null if
 *   the user left
 * @property {(person: import("./participants.js").Person, meeting: Meeting) => import("./participants.js").Action[]} [actions]
 * @property {(topic: string, payload: any) => void} [serverMessage] receives the JSON that the server sends to the room
 * @property {(raised: boolean) => Promise<unknown>} [raiseHand] for tokens that cannot update their own attributes
 * @property {(meeting: Meeting) => Promise<unknown>} [startSubtitles]
 * @property {(message: {id: string, identity: string}) => Promise<unknown>} [deleteMessage] offered to moderators
 */

const language = choose([memory.get("language") ?? "", ...navigator.languages]);
use(language, await download(language));
document.documentElement.lang = language;
translate(document);
for (const template of document.querySelectorAll("template")) translate(template.content);
guardClicks();
keepLongPastes();
dismissPopovers();

/**
 * Sets up the pre-join form, which stays hidden until its show method is called. Call it once per page.
 * @param {Extension} extension
 * @returns {Lobby}
 */
export function prepare(extension) {
  const controller = new Controller(), lobby = new Lobby(extension, controller, join);
  connectOptions(controller);
  return lobby;

  /** @param {Choice} choice */
  async function join(choice) {
    if (!("RTCPeerConnection" in window)) return lobby.show(t("noWebRTC"), true);
    try {
      const admission = await extension.admit(choice);
      if (!admission) {
        lobby.busy(false);
        return;
      }
      const { url, region, regions } = lobby.take();
      const meeting = new Meeting({ room: choice.room, admission, extension, controller, onEnd });
      Object.assign(globalThis, { maille: { meeting } }); // for the browser tests and the developer console
      const bases = order(url, location.origin, regions);
      const session = new Session({ regions, bases, token: admission.token, region, on: meeting.handlers() });
      meeting.run(session, admission.renew);
      lobby.measured.then(() => session.addNodes(lobby.nodes, order(url, location.origin, lobby.nodes)));
    } catch (err) {
      lobby.show(failure(err), true);
    }
  }

  /**
   * @param {import("./state/model/model.js").Failure | null} why
   * @param {boolean} entered whether the first join had succeeded
   */
  function onEnd(why, entered) {
    if (!entered) lobby.show(why ? failure(why) : "", true);
    else if (extension.ended) extension.ended(why);
    else lobby.show(why ? failure(why) : t("left1"));
  }
}
