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
