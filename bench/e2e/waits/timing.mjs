// How the suite measures and reports.

/**
 * @param {() => Promise<unknown>} action
 * @returns {Promise<number>} its duration in ms
 */
export async function timed(action) {
  const start = performance.now();
  await action();
  return Math.round(performance.now() - start);
}

/**
 * Reports the median and the range of several attempts.
 * @param {object} ctx the act's context
 * @param {string} title
 * @param {() => Promise<unknown>} action
 * @param {number} [attempts]
 * @returns {Promise<void>}
 */
export async function measure(ctx, title, action, attempts = 5) {
  const times = [];
  while (times.length < attempts) times.push(await timed(action));
  times.sort((a, b) => a - b);
  ctx.report.figure(title, `${times[attempts >> 1]} ms (${times[0]}–${times.at(-1)})`);
}

/**
 * Waits until a page has painted what it holds.
 * @param {import("playwright-core").Page} page
 * @returns {Promise<void>}
 */
export const painted = (page) => page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
