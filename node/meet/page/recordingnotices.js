// @ts-check
// Tells visitors of a recording before they join, and hosts of a recording that has stopped by itself.
import { byId, element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { showCard } from "../../web/page/notices.js";
import { notices } from "../../web/page/privacy.js";
import { put } from "../../web/page/tile.js";
import { POLL_INTERVAL, POLL_TIMEOUT, sleep } from "./client/api.js";
import { button } from "./widgets.js";

/**
 * Returns a notice that stays current until the user leaves the meeting's page.
 * @param {import("./state/context.js").MeetingContext} context
 * @returns {HTMLElement}
 */
export function joinNotice({ client, meeting, signal }) {
  const notice = element("p", { id: "join-notice", className: "alert", role: "status" }, meeting.attendance ? t("attendanceNotice") : "");
  const poll = async () => {
    for (; !signal.aborted; await sleep(POLL_INTERVAL, signal)) {
      if (!byId("meeting").hidden) continue; // the call shows its own notices
      const state = await client.request("GET", "/notices", { timeout: POLL_TIMEOUT }).catch(() => null);
      if (!state) continue;
      const { recording, transcribing } = notices(state.recording, { ...state, state: state.subtitles ? "running" : "stopped" });
      put(notice, `${recording} ${transcribing} ${state.attendance ? t("attendanceNotice") : ""}`.trim());
    }
  };
  poll();
  return notice;
}

/** Stays until it is dismissed or a recording starts, because a host who is presenting looks at another window. */
export class InterruptionAlert {
  #text = element("p", { id: "recording-interrupted", role: "alert" });
  #dismiss = button(t("dismiss"), { className: "small" }, () => this.#show(false));
  root = element("div", { className: "note" }, this.#text, this.#dismiss);
  /** @type {string | undefined} */
  #known;
  #ring;

  /** @param {() => void} ring */
  constructor(ring) {
    this.#ring = ring;
    this.#show(false);
  }

  /** @param {string} id of the interrupted recording, or "". One that ended before this call is not reported. */
  update(id) {
    if (!id) this.#show(false);
    else if (this.#known !== undefined && id !== this.#known) {
      this.#show(true);
      this.#ring();
    }
    this.#known = id;
  }

  /** @param {boolean} shown */
  #show(shown) {
    showCard(this.#text, shown ? t("recordingInterrupted") : "", "act");
    this.#dismiss.hidden = !shown;
  }
}
