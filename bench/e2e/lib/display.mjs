// A virtual X display, for browsers that need a screen.
import { until } from "./check.mjs";
import { need, start } from "./program.mjs";

/**
 * @param {object} ctx the act's context; the display ends with the act
 * @param {number} width in pixels
 * @param {number} height
 * @returns {Promise<string>} the value for DISPLAY
 */
export async function startDisplay(ctx, width, height) {
  need("Xvfb", "xvfb");
  const server = start(ctx, "xvfb", "Xvfb", ["-displayfd", "1", "-screen", "0", `${width}x${height}x24`]);
  const number = () => server.printed.match(/^\d+$/m)?.[0];
  await until("Xvfb listens", 5, () => Boolean(number()) || server.printed);
  return `:${number()}`;
}
