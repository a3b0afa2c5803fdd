// @ts-check
// The dialog of the connection test.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, button, feedbackArea } from "../../../web/page/ui/widgets.js";
import { measureConnection } from "../client/connectiontest.js";
import { startPattern } from "../media/pattern.js";
import { copy } from "../state/clipboard.js";
import { startConnectionTest } from "../state/connectiontest.js";

/** @import { Result } from "../state/connectiontest.js" */

/**
 * @param {import("../client/api.js").MeetingClient} client
 * @param {import("../../../web/page/extension.js").Lobby} lobby
 */
export function openConnectionTest(client, lobby) {
  const closed = new AbortController(), { signal } = closed, feedback = new Feedback();
  /** @param {"camera" | "microphone"} input */
  const device = (input) => ({ problem: lobby.state.devices.inputs[input].problem, label: lobby.deviceLabel(input) });
  const test = startConnectionTest({
    measure: () => measureConnection({ client, nodes: lobby.nodes(), startVideo: startPattern }, signal),
    equipment: () => ({ camera: device("camera"), microphone: device("microphone"), browser: navigator.userAgent }),
  }, signal);
  const dialog = openDialog(t("testConnection"), ({ close }) => testView(test.state.result, feedback, close));
  dialog.signal.addEventListener("abort", () => closed.abort());
}

/**
 * @param {Result | null} result null while the test runs
 * @param {Feedback} feedback
 * @param {() => void} close
 */
function testView(result, feedback, close) {
  const good = result?.verdict === "good", summary = result && t(`test_${result.verdict}`);
  return [
    h("div", {
      id: "test-result", class: "stack tight", role: "status",
      "data-result": result && [result.verdict, ...result.findings].join(" "),
    }, result ? [h("p", { class: ["alert", good && "calm"] }, summary), result.advice.map((line) => h("p", {}, line))]
      : t("testRunning")),
    result && h("details", { open: !good },
      h("summary", {}, t("testReport")), h("pre", { id: "test-report", lang: "en" }, result.report)),
    feedbackArea(feedback),
    box("row end",
      result && button(t("testCopy"), { icon: "copy" },
        () => copy([summary, ...result.advice, result.report].join("\n"), feedback)),
      button(t("close"), { class: "primary" }, close)),
  ];
}
