// @ts-check
// The screen after a call, or in place of a meeting that the user cannot enter. It says what to do next.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box, icon, link } from "../../../web/page/ui/widgets.js";
import { HOME } from "../state/context.js";
import { NEXT_STEPS, nextStepOf, outcomeOfCall, outcomeOfError } from "../state/outcome.js";
import { account, forgetButton, providerLink } from "./account.js";
import { screen, screenTitle, showScreen } from "./shell.js";

/** @import { Context, MeetingContext } from "../state/context.js" */
/** @typedef {Omit<Context, "session"> & Partial<MeetingContext>} PartialContext */

/**
 * @param {PartialContext} context
 * @param {unknown} err
 */
export const showFailure = (context, err) => show(context, outcomeOfError(err));

/**
 * @param {MeetingContext} context
 * @param {{kind: string, text?: string} | null} why null if the user left
 */
export const showCallEnd = (context, why) => show(context, outcomeOfCall(why));

/**
 * @param {PartialContext} context
 * @param {import("../state/outcome.js").Outcome} outcome
 */
function show({ feedback, session, meeting, navigate }, { reason, advice }) {
  const { symbol } = NEXT_STEPS[reason], title = t(`outcome_${reason}`);
  function nextStep() {
    const { again, signIn } = nextStepOf(reason, Boolean(account.state.session?.user));
    if (again) return actionButton(feedback, t(again), { id: "rejoin", class: "primary" }, () => navigate(location.href));
    return signIn && session?.provider && providerLink(session.provider);
  }
  const view = () => screen({ id: "outcome", title, "data-reason": reason }, box("card centred",
    box("emblem", icon(symbol)),
    screenTitle(title, { "aria-describedby": "advice" }),
    h("p", { id: "advice", class: "lead" }, advice),
    box("row",
      nextStep(),
      meeting?.role === "host" && link(t("recordings"), { id: "open-recordings" }, `${meeting.path}#recordings`),
      link(t("home"), {}, HOME)),
    meeting && forgetButton({ feedback, meeting, navigate })));
  showScreen(view, `${title}. ${advice}`); // Orca ignores the new focus if the previous one has just been hidden
}
