// Stands in for the speech server and the language model, and makes a microphone that they are asked about.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/**
 * The language model refuses requests until writesMinutes is set.
 * @param {string} sentence the text of every utterance
 * @param {{summary: string, decisions: string[], actions: string[]}} minutes
 * @returns {Promise<{url: string, writesMinutes: boolean, close: () => void}>}
 */
export async function startModels(sentence, minutes) {
  const cite = (text) => ({ text, quote: sentence });
  const aboutOneDecision = { text: minutes.decisions[0], answer: "win" };
  minutes = { ...minutes, decisions: minutes.decisions.map(cite), actions: minutes.actions.map(cite), replaced: [] };
  const server = createServer(async (request, response) => {
    await buffer(request);
    const speech = request.url.endsWith("/transcriptions");
    response.writeHead(speech || models.writesMinutes ? 200 : 400, { "Content-Type": "application/json" });
    response.end(JSON.stringify(speech ? { text: sentence } : { choices: [{ message: { content: JSON.stringify({ ...minutes, ...aboutOneDecision }) }, finish_reason: "stop" }] }));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const models = { url: `http://127.0.0.1:${server.address().port}/v1`, writesMinutes: false, close: () => server.close().closeAllConnections() };
  return models;
}

/**
 * Chromium's own microphone only beeps, which is not transcribed.
 * @param {string} directory
 * @returns {Promise<string>} the flag that makes it speak
 */
export async function speakingMicrophone(directory) {
  const speech = path.join(directory, "speech.wav"), prompt = fileURLToPath(new URL("../../../node/sip/prompts/en/joined.opus", import.meta.url));
  await promisify(execFile)("ffmpeg", ["-y", "-i", prompt, "-t", "2.2", "-af", "atrim=0:1.2,apad", speech]);
  return `--use-file-for-fake-audio-capture=${speech}`;
}
