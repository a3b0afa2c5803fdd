// Seeded calls in which the room changes and the user presses whatever the screen offers. A new control joins this test
// by being drawn.
import assert from "node:assert/strict";
import { File } from "node:buffer";
import { test } from "node:test";
import { ParticipantState } from "../client/messages.js";
import { receiveMessage, removeMessage } from "../state/chat.js";
import { chooseCompanion, chooseRoomDevice, limitCompanion } from "../state/companion.js";
import { attachFile, editDraft } from "../state/composer.js";
import { openPanel } from "../state/panels.js";
import { showReaction } from "../state/reactions.js";
import { windowChanged } from "../state/room.js";
import { isCompanion } from "../state/silence.js";
import { muteSpeaker } from "../state/speakermute.js";
import { addSegments, setTranscription } from "../state/subtitles.js";
import { enableFiles, transferFailed, uploaded } from "../state/transfers.js";
import { callView } from "../ui/call/screen.js";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";
import { TestCall, crowd, info } from "../../../../bench/e2e/test/pagecall.mjs";

const SEEDS = 40, STEPS = 80, IDENTITIES = ["me", ...crowd(20)];
/** These act on the browser or on the connection, and not on the state. */
const OUTSIDE = ["attach", "chat-save", "copy", "devices-chime", "devices-close", "devices-open", "floating", "leave"];

Object.defineProperty(navigator, "languages", { value: ["en"], configurable: true });
Object.assign(globalThis, {
  document: { body: { dataset: {} }, getElementById: () => null },
  HTMLMediaElement: class {},
});

/** Returns the elements of a view, with whether each is shown. */
function elementsOf(child, shown = true) {
  if (Array.isArray(child)) return child.flatMap((item) => elementsOf(item, shown));
  if (!child || typeof child !== "object") return [];
  const { tag, props, children } = child.view?.() ?? child, visible = shown && !props.hidden;
  return [{ tag, props, shown: visible }, ...elementsOf(children, visible)];
}

function actions(call, random) {
  const coin = () => random.below(2) === 0, somebody = () => random.pick(IDENTITIES);
  const file = () => ({ id: "f", name: "a.png", size: 1, key: "0".repeat(64), digest: "0".repeat(64), image: coin() });
  const message = () => ({
    id: String(random.below(10)), from: somebody(), text: "www.example.org", edited: coin(), readers: random.below(3),
    file: coin() ? JSON.stringify(file()) : "",
  });
  const element = (id) => elementsOf(callView(call)).find(({ props }) => props.id === id).props;
  return {
    click() {
      const buttons = elementsOf(callView(call)).filter(({ props }) => props["aria-haspopup"] !== "dialog")
        .filter(({ tag, props, shown }) => tag === "button" && shown && props.onclick && !OUTSIDE.includes(props.id));
      random.pick(buttons).props.onclick();
    },
    change: () => call.change(somebody(), {
      camera: coin(), open: coin(), screen: random.below(6) === 0,
      permission: { canPublish: random.below(6) > 0, canUpdateMetadata: random.below(4) === 0 },
      state: random.below(5) === 0 ? ParticipantState.DISCONNECTED : 0,
      attributes: random.pick([
        {}, { handRaisedAt: "2026-01-01T10:00:00Z" }, { "maille.interpreter": "true" }, { "maille.role": "host" },
        { "maille.webinar": "audience" }, { "maille.webinar": "presenter" }, { "maille.companion": somebody() },
        { "maille.companion": "true", handRaisedAt: "2026-01-01T10:00:00Z" }, { "maille.private_chat_off": "true" },
      ]),
    }),
    speak: () => call.speak(somebody()),
    resize: () => call.update(windowChanged, {
      gridWidth: 300 + random.below(2000), gridHeight: 120 + random.below(1200), compact: coin(), narrow: coin(),
      sideways: coin(), hidden: random.below(4) === 0, floating: coin(),
    }),
    hear: () => call.update(receiveMessage, message()),
    remove: () => call.update(removeMessage, message()),
    type: () => call.update(editDraft, "x".repeat(random.pick([0, 5, 9000]))),
    address() {
      call.update(openPanel, "chat");
      element("recipient").onchange({ target: { value: random.pick(["everyone", "hosts", `person ${somebody()}`]) } });
    },
    attach: () => call.update(attachFile, new File(["x"], "a.png")),
    send() {
      const text = `for ${element("recipient").value}`;
      call.update(editDraft, text);
      element("say").onsubmit({ preventDefault() {} });
    },
    transfer() {
      const [key] = [...call.state.chat.transfers].find(([, { status }]) => status === "running") ?? [];
      if (coin()) call.update(uploaded, key, file());
      else call.update(transferFailed, key, "Failed");
    },
    react: () => call.update(showReaction, somebody(), "red-heart"),
    transcribe: () => call.update(setTranscription, { state: random.pick(["running", "down", "stopped"]) }),
    subtitle: () => call.update(addSegments, somebody(), [{ id: String(random.below(5)), text: "Words" }]),
    move: () => call.join(info("me", { sid: `PA_${call.now}` }), crowd(random.below(20)),
      { name: random.pick(["main", "group"]) }),
    sit() {
      call.update(chooseCompanion, true);
      call.update(chooseRoomDevice, somebody());
      call.update(limitCompanion, random.pick(["", "main"]));
    },
    muteSpeaker: () => call.update(muteSpeaker, coin()),
    wait: () => call.wait(random.pick([100, 3000, 40_000])),
  };
}

function check(call) {
  const { chat, stage, room, window } = call.state, unique = (list) => new Set(list).size === list.length;
  const ids = elementsOf(callView(call)).flatMap(({ props }) => props.id ?? []);
  const keys = chat.messages.map(({ key }) => key);
  assert(unique(ids) && ids.includes("leave"), "an ID is drawn twice");
  assert(unique(keys) && unique(stage.tiles.map(({ key }) => key)), "a message or a tile is shown twice");
  assert(keys.every((key) => !chat.deleted.has(key)), "a deleted message is shown");
  assert(chat.unread.every((key) => keys.includes(key)), "an unread message is missing");
  assert(stage.tiles.every(({ participant }) => room.participants.get(participant.identity) === participant),
    "a tile is outdated");
  assert(!call.state.preferences.selfViewHidden || stage.tiles.every(({ mine, screen }) => !mine || screen),
    "the user's hidden camera has a tile");
  const onScreen = stage.tiles.filter(({ received }) => received).flatMap(({ participant }) => participant.tracks);
  for (const [sid, { width }] of stage.sizes) {
    assert(onScreen.some((track) => track.sid === sid), "a video is requested that has no tile");
    assert(!width || !window.hidden || window.floating, "a background tab receives video");
  }
  assert(stage.tiles.every(({ received, sid }) => !received || !sid || stage.sizes.has(sid)), "a tile gets no video");
  checkReaders(call);
  checkSilence(call, ids);
}

/** The text of each sent message says what the composer showed. */
function checkReaders(call) {
  for (const { packets } of call.effects.filter(({ type }) => type === "deliver")) {
    const [, shown, identity] = Buffer.from(packets[1].streamChunk.content).toString().split(" ");
    for (const { destinationIdentities: to = [] } of packets) {
      assert((shown === "everyone") === !to.length && (!identity || `${to}` === identity), `${shown} became [${to}]`);
    }
    call.sent.add(shown);
  }
  const { messages, transfers } = call.state.chat;
  assert(messages.every(({ key, delivery }) => (delivery === "uploading") === Boolean(transfers.get(key)?.source)),
    "an upload has no message, or a message waits for none");
}

function checkSilence(call, ids) {
  const { stage, preferences } = call.state, companion = isCompanion(call.state), effects = call.effects.splice(0);
  call.audioOn = effects.findLast(({ type }) => type === "receiveAudio")?.on ?? call.audioOn ?? true;
  call.closed = effects.findLast(({ event }) => event?.type === "companion")?.event.on ?? call.closed ?? false;
  assert(call.audioOn !== companion && call.closed === companion, "the audio or the microphone ignores the mode");
  const tones = call.state.effects.filter(({ type }) => type === "cue" || type === "chime");
  assert(!(companion || preferences.speakerMuted) || !tones.length, "a silent page plays a tone");
  assert(companion === ids.includes("companion-stop"), "a companion has no way back");
  assert(companion || preferences.speakerMuted === ids.includes("speaker-unmute"), "a muted speaker is not shown");
  assert(!companion || stage.tiles.every(({ received, screen, participant }) =>
    !received || screen || participant.interpreter), "a companion receives a camera");
  assert([...call.state.room.participants.values()].every((participant) =>
    !participant.companion || !participant.hand || participant === call.state.room.self
    || stage.allTiles.has(participant.identity)), "a companion's hand has no tile");
}

test("the screen can be drawn after any sequence of events, agrees with the room, and comes to rest", () => {
  const sent = new Set();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = seeded(seed), call = new TestCall(crowd(random.below(20)));
    Object.assign(call, { extension: {}, parts: () => ({}), attempt: (action) => action(), react() {}, sent });
    call.update(enableFiles, 1000);
    const act = actions(call, random);
    const weights = { ...Object.fromEntries(Object.keys(act).map((name) => [name, 1])), click: 8, change: 5, send: 2 };
    for (let step = 0; step < STEPS; step++) {
      const name = random.weighted(weights);
      assert.doesNotThrow(() => check(call, act[name]()), `seed ${seed}, step ${step}: ${name}`);
    }
    call.update(setTranscription, { state: "stopped" });
    call.wait(60_000);
    assert.deepEqual([call.notices, call.state.wakeAt], [[], Infinity], `seed ${seed}`);
  }
  assert.deepEqual([...sent].sort(), ["everyone", "hosts", "person"]);
});
