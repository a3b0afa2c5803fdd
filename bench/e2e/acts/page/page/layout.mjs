/**
 * Watches the call screen, from before the page's scripts: controls must stay in place, nothing may overlap, and the
 * focus must not be lost. The function is serialised, so it must be self-contained.
 */
export function watchLayout() {
  const CHECK_INTERVAL_MS = 50;
  const FIXED = ".tools button, #copy, aside > header button, #text, #send";
  /** Parts that must not cover each other, nor a control. */
  const PARTS = `${FIXED}, #notice > :not(.quiet), .indicators button, #pager, .note, #grid .big, #grid .pinned`;
  const faults = new Set(JSON.parse(sessionStorage.layoutFaults ?? "[]"));
  addEventListener("pagehide", () => { sessionStorage.layoutFaults = JSON.stringify([...faults]); });
  const nameOf = (e) => e.id || e.className || e.parentElement.id;
  const shown = (selector) => [...document.querySelectorAll(selector)]
    .filter((e) => e.checkVisibility({ visibilityProperty: true }) && e.getBoundingClientRect().height > 2);
  let places = new Map(), size = "", lastFocus = "";

  function checkPlaces() {
    // Turning a phone or expanding a slide is the user's own doing.
    const now = [innerWidth, innerHeight, scrollY, document.getElementById("meeting").className].join();
    if (now !== size) places = new Map();
    size = now;
    for (const control of shown(FIXED)) {
      const { x, y, width } = control.getBoundingClientRect(), place = [x, y, width].map(Math.round).join();
      const before = places.get(control) ?? place;
      if (before !== place) faults.add(`layout: ${nameOf(control)} moves from ${before} to ${place}`);
      places.set(control, place);
    }
  }

  /** The grid clips its tiles, and the cards scroll. */
  function visibleBox(element) {
    const box = element.getBoundingClientRect();
    const clip = element.closest("#grid, #cards")?.getBoundingClientRect() ?? box;
    const [left, top] = ["left", "top"].map((side) => Math.max(box[side], clip[side]));
    const [right, bottom] = ["right", "bottom"].map((side) => Math.min(box[side], clip[side]));
    return { left, top, right, bottom };
  }

  function checkOverlap() {
    const boxes = shown(PARTS).map((e) => ({ name: nameOf(e), box: visibleBox(e) }));
    boxes.forEach(({ name, box: a }, i) => {
      for (const { name: other, box: b } of boxes.slice(0, i)) {
        const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
        const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
        if (width > 1 && height > 1) faults.add(`layout: ${name} overlaps ${other}`);
      }
    });
    for (const text of shown(".tools button > span, #notice > :not(.quiet)")) {
      const cut = text.scrollHeight > text.clientHeight + 2 || text.scrollWidth > text.clientWidth + 1;
      if (cut) faults.add(`layout: "${text.textContent}" is cut off at ${innerWidth} px`);
    }
  }

  let settling = "";
  setInterval(() => {
    const meeting = document.getElementById("meeting");
    if (meeting?.hidden !== false || document.hidden) return void (lastFocus = "");
    // The tiles follow a change of their space with the next redraw.
    const space = JSON.stringify(document.getElementById("grid").getBoundingClientRect()), settled = space === settling;
    settling = space;
    if (!settled) return;
    checkPlaces();
    if (!meeting.matches(".expanded")) checkOverlap();
    const { activeElement: focused, body } = document;
    if (lastFocus && focused === body) faults.add(`focus: nothing has the focus after ${lastFocus}`);
    lastFocus = focused === body ? "" : nameOf(focused) || focused.localName;
  }, CHECK_INTERVAL_MS);
  addEventListener("pointerdown", () => { lastFocus = ""; }); // a click beside the controls gives it up

  window.layoutFaults = () => {
    const found = [...faults];
    faults.clear();
    return found;
  };
}
