// @ts-check
// Draws the charts of report.html or capacity.html, from the JSON that the document contains.
import { mount } from "../../../../node/web/page/ui/render.js";
import { capacityView } from "./capacity.js";
import { distributionView } from "./distribution.js";
import { timelineView } from "./timeline.js";

const data = JSON.parse(document.getElementById("data")?.textContent ?? "");
for (const [id, viewOf] of Object.entries({ timeline: timelineView, distribution: distributionView, capacity: capacityView })) {
  const parent = document.getElementById(id);
  if (parent) mount(parent, viewOf(data));
}
