package web

import "testing"

func TestModeration(t *testing.T) {
	check(t, `
		import { permissionChanges } from "./permissions.js";
		import { t } from "./i18n.js";
		const may = (canPublish, ...canPublishSources) => ({ permission: { canPublish, canPublishSources } });
		equal(permissionChanges(may(true), may(true, 1, 2)), t("screenForbidden"));
		equal(permissionChanges(may(false), may(true, 2)), t("microphoneAllowed"));
		equal(permissionChanges(may(true), may(true, 1, 2, 3)), "");

		// A mute is confirmed each time and reported once. A moderator cannot open the microphone.
		globalThis.HTMLMediaElement = class {};
		const { Local } = await import("./local.js");
		const sent = [], local = new Local(({ mute }) => sent.push(mute.muted)), track = { enabled: true };
		local.slots.set(2, { track, muted: false, info: { sid: "m0" } });
		equal([true, true, false].map((muted) => local.mutedByNode({ sid: "m0", muted })), [2, 0, 2]);
		equal([sent, track.enabled], [[true, true, true], false]);`)
}

func TestUnpublishKeepsTheTransport(t *testing.T) {
	check(t, `
		globalThis.HTMLMediaElement = class {};
		const { Local } = await import("./local.js");
		const local = new Local(), transceivers = [0, 1].map(() => ({ stop() { this.direction = "stopped"; } }));
		local.attach({ pc: { getTransceivers: () => transceivers }, negotiate() {} });
		for (const [source, transceiver] of transceivers.entries()) {
			local.slots.set(source, { transceiver, track: { stop() {} } });
			local.unpublish(source);
		}
		equal(transceivers.map((t) => t.direction), ["inactive", "stopped"]);`)
}
