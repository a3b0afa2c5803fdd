package web

import "testing"

func TestPrivacyNotices(t *testing.T) {
	check(t, `
		import { announcement, notices } from "./privacy.js";
		import { readStatus, STOPPED } from "./transcript.js";
		import { t } from "./i18n.js";
		const read = (status, participantIdentity = "") =>
			readStatus({ participantIdentity, user: { topic: "maille.transcription", payload: new TextEncoder().encode(JSON.stringify(status)) } });
		equal([read(STOPPED, "p1"), read(null), read({ state: "x".repeat(2000) })], [null, null, null]);
		let before = notices(false, STOPPED);
		for (const [recording, status, ...want] of [
			[true, { state: "running" }, "beingRecorded", "transcribing"],
			[true, { state: "unknown" }],
			[true, { state: "slow" }, "speechSlow"],
			[true, { state: "running", transcript: true }, "transcribingStored", "speechBack"],
			[false, { state: "down", transcript: true }, "recordingOver", "speechDown", "transcriptGaps"],
			[false, { state: "stopped" }, "transcribingOver"],
		]) {
			const now = notices(recording, read(status));
			equal(announcement(before, now), want.map((key) => t(key)).join(" "));
			before = now;
		}`)
}

func TestTranscript(t *testing.T) {
	check(t, `
		import { revealed, Transcript } from "./transcript.js";
		const transcript = new Transcript(), add = (name, id, text, now) => transcript.add({ identity: name, name }, { id, text }, now);
		const shown = (now) => transcript.subtitles(now).map((p) => p.name + ": " + p.text);
		add("Ada", "1", "Good", 0);
		add("Ada", "2", " mourning", 500);
		add("Bob", "2", "Hello", 1000);
		add("Ada", "2", "morning.", 2000);
		add("Eve", "3", " ", 2000);
		equal([2000, 9500, 10000].map(shown), [["Ada: Good morning.", "Bob: Hello"], ["Ada: Good morning."], []]);
		add("Bob", "4", "Later", 20000);
		equal(shown(20000), ["Bob: Later"]);
		add("Ada", "5", "word ".repeat(60), 20000);
		equal([20000, 22000, 30000].map((now) => revealed(transcript.subtitles(now).at(-1), now).split(" ").length), [15, 25, 60]);
		for (let i = 0; i < 3000; i++) add("Bob", "", "x".repeat(5000), 30000);
		equal([transcript.paragraphs.length, transcript.paragraphs.at(-1).text.length], [2000, 2000]);`)
}
