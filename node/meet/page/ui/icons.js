// @ts-check
// The icons that the service adds to the sprite of the call page.
import { h, memo } from "../../../web/page/ui/elements.js";

/** Path data on a 24 by 24 grid. */
const paths = {
  add: "M12 5v14M5 12h14",
  back: "M19 12H5m6-6-6 6 6 6",
  ballot: "M4 13h16v7H4ZM8 13V4h8v9M10 8.5l1.5 1.5L14 7",
  clock: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M12 7v5l3 2",
  copy: "M9 9h11v11H9ZM5 15H4V4h11v1",
  dial: "M8 3h8a1 1 0 0 1 1 1v16a1 1 0 0 1-1 1H8a1 1 0 0 1-1-1V4a1 1 0 0 1 1-1M11 18h2",
  document: "M6 3h8l4 4v14H6ZM9 12h6M9 16h6",
  done: "m5 13 4 4L19 7",
  globe: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18",
  help: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M9.5 9.5a2.5 2.5 0 1 1 3.5 2.3c-.6.3-1 .9-1 1.7M12 16.5v.01",
  info: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M12 11v5M12 8v.01",
  mail: "M3 6h18v12H3Zm0 1 9 6 9-6",
  merge: "M12 3v6M9 6l3 3 3-3M12 21v-6m-3 3 3-3 3 3M4 12h16",
  minus: "M6 12h12",
  play: "M8 5v14l11-7Z",
  proxy: "M4 17v-3a5 5 0 0 1 5-5h11m-4-4 4 4-4 4",
  shield: "M12 3 5 6v6c0 4 3 7 7 9 4-2 7-5 7-9V6ZM9 12l2 2 4-4",
  split: "M12 9V3M9 6l3-3 3 3M12 15v6m-3-3 3 3 3-3M4 12h3m3.5 0h3m3.5 0h3",
  stream: "M12 12v.01M8.5 8.5a5 5 0 0 0 0 7M15.5 8.5a5 5 0 0 1 0 7M5.6 5.6a9 9 0 0 0 0 12.8M18.4 5.6a9 9 0 0 1 0 12.8",
};

export const sprite = memo("sprite", [], () => h("svg", { class: "sprite", "aria-hidden": true },
  Object.entries(paths).map(([name, d]) => h("symbol", { id: `i-${name}`, viewBox: "0 0 24 24" }, h("path", { d })))));
