// @ts-check
// The part of the settings that says who hosts a meeting.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { request } from "./api.js";
import { HOME } from "./shell.js";
import { Feedback, box, button, confirmed, field, heading, hint } from "./widgets.js";

/** @import { Host, Meeting } from "./api.js" */
/** @import { MeetingContext } from "./main.js" */

/**
 * @param {MeetingContext} context
 * @param {(changed: Meeting, confirmation: string) => void} redraw
 */
export function organisers({ client, meeting, navigate }, redraw) {
  if (!meeting.hosts) return null;
  const feedback = new Feedback();

  /** @param {Host} host */
  async function handOver({ id, name }) {
    if (await confirmed(t("handOverQuestion", { name }), t("handOverConsequence"), t("handOver"))) redraw(await client.post("/owner", { id }), t("saved"));
  }

  /** @param {Host} host */
  async function dismiss({ id }) {
    const changed = await client.request("DELETE", "/organisers", { body: { id } });
    if (changed.role === "host") redraw(changed, t("saved"));
    else await navigate(HOME);
  }

  const rows = meeting.hosts.map((host, i) => {
    const name = host.name || t("unnamed");
    /** @type {(label: string, run: (host: Host) => Promise<void>) => HTMLElement} */
    const action = (label, run) => feedback.button(t(label), { className: `${label} plain small`, ariaLabel: t("actionOn", { action: t(label), name }) }, () => run(host));
    return element("li", { className: "row spread" },
      box("lines", element("strong", {}, name), hint([t(i ? "organiser" : "owner"), host.email].filter(Boolean).join(" · "))),
      box("row", i > 0 && meeting.owns && action("handOver", handOver), i > 0 && (meeting.owns || host.id === meeting.user) && action("removeOrganiser", dismiss)));
  });
  const address = element("input", { id: "organiser", name: "email", inputMode: "email", required: true, autocomplete: "off" });
  return box("card stack wide", heading("h2", t("organisers")), hint(t("organisersHint")),
    element("ul", { id: "organisers", className: "stack tight", role: "list" }, ...rows),
    meeting.owns && feedback.form(async (body) => redraw(await client.post("/organisers", body), t("saved")),
      field(t("organiserAddress"), address, button(t("add"), { id: "add-organiser", className: "tonal" }))),
    feedback.root);
}

/**
 * Returns the button with which the holder of a host link leaves a shared computer.
 * @param {Pick<MeetingContext, "shell" | "meeting" | "navigate">} context
 */
export function forgetButton({ shell, meeting, navigate }) {
  return meeting.host_link && shell.feedback.button(t("forgetHost"), { id: "forget-host", className: "plain" }, async () => {
    await request("POST", `/m/api/meetings/${meeting.id}/forget`);
    await navigate(HOME);
    shell.feedback.confirm(t("hostForgotten"));
  });
}
