// @ts-check
// The user's optional aids, which the browser remembers. Each has checkboxes in index.html.
import { memory } from "./names.js";

/** @param {"sounds" | "muted-hint"} name */
export const isOn = (name) => memory.get(name) !== "off";

/** @param {import("./media/controller.js").Controller} controller */
export function connectOptions(controller) {
  for (const box of document.querySelectorAll("input")) {
    const { option, filter: input } = box.dataset;
    if (option === "sounds" || option === "muted-hint") {
      box.checked = isOn(option);
      box.onchange = () => memory.set(option, box.checked ? "on" : "off");
    } else if (input === "camera" || input === "microphone") {
      // On a node without the libraries, the user must still be able to turn a filter off.
      box.parentElement?.toggleAttribute("hidden", !("effects" in document.body.dataset) && !controller.state.inputs[input].filtered);
      controller.observe({ changed: () => { box.checked = controller.state.inputs[input].filtered; } });
      box.onchange = () => {
        memory.set(`${input}-filter`, box.checked ? "on" : "off");
        controller.dispatch({ type: "filter", input, on: box.checked });
      };
    }
  }
}
