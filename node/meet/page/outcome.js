// @ts-check
// The screen after a call, or in place of a meeting that the user cannot enter. It says what to do next.
import { announce, element, icon } from "../../web/page/dom.js";
import { failure, t } from "../../web/page/i18n.js";
import { Reason } from "../../web/page/client/messages.js";
import { codeOf } from "./api.js";
import { forgetButton } from "./organisers.js";
import { HOME, providerLink } from "./shell.js";
import { box, heading, link } from "./widgets.js";

/** @import { Context, MeetingContext } from "./main.js" */
/** @typedef {Omit<Context, "session"> & Partial<MeetingContext>} PartialContext */

/**
 * The icon and the next step of each outcome: the label of a button that tries again, or signing in.
 * @type {Record<string, {symbol: string, again?: string, signIn?: boolean}>}
 */
const outcomes = {
  left: { symbol: "done", again: "rejoin" },
  ended: { symbol: "done", again: "rejoin" },
  disconnected: { symbol: "network", again: "rejoin" },
  removed: { symbol: "shield", again: "retry" },
  refused: { symbol: "shield" },
  locked: { symbol: "padlock", again: "retry" },
  not_found: { symbol: "info" },
  bad_host_key: { symbol: "info" },
  sign_in_required: { symbol: "padlock", signIn: true },
  signed_out: { symbol: "padlock", signIn: true },
  host_only: { symbol: "padlock", signIn: true },
  failed: { symbol: "info", again: "retry" },
};

/**
 * Reports whether an error has a screen of its own.
 * @param {unknown} err
 */
export const isRefusal = (err) => Object.hasOwn(outcomes, codeOf(err));

/**
 * @param {PartialContext} context
 * @param {unknown} err
 */
export function showFailure(context, err) {
  show(context, isRefusal(err) ? codeOf(err) : "failed", failure(err));
}

/**
 * @param {MeetingContext} context
 * @param {{kind: string, text?: string} | null} why null if the user left
 */
export function showCallEnd(context, why) {
  const reason = why?.kind === "left" ? Number(why.text) : 0;
  if (!why) show(context, "left", t("mayClose"));
  else if (reason === Reason.PARTICIPANT_REMOVED) show(context, "removed", t("error_removed"));
  else if (reason === Reason.ROOM_DELETED || reason === Reason.ROOM_CLOSED) show(context, "ended", t("error_ended"));
  else show(context, why.text && Object.hasOwn(outcomes, why.text) ? why.text : "disconnected", failure(why));
}

/**
 * @param {PartialContext} context
 * @param {string} reason a key of outcomes
 * @param {string} advice
 */
function show({ shell, session, meeting, navigate }, reason, advice) {
  const { symbol, again, signIn } = outcomes[reason];
  const title = heading("h1", t(`outcome_${reason}`));
  title.setAttribute("aria-describedby", "advice");
  const screen = shell.show("outcome", t(`outcome_${reason}`), box("card centred",
    box("emblem", icon(symbol)), title, element("p", { id: "advice", className: "lead" }, advice),
    box("row",
      again && shell.feedback.button(t(again), { id: "rejoin", className: "primary" }, () => navigate(location.href)),
      signIn && session?.provider && providerLink(session.provider),
      meeting?.role === "host" && link(t("recordings"), { id: "open-recordings" }, `${meeting.path}#recordings`),
      link(t("home"), {}, HOME)),
    meeting && forgetButton({ shell, meeting, navigate })));
  screen.dataset.reason = reason;
  announce(`${title.textContent}. ${advice}`); // Orca ignores the new focus if the previous one has just been hidden
}
