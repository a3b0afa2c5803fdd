// ESLint's recommended rules for the JavaScript of the whole repository. Run `make lint-js`:
// paths are relative to the repository root.
import js from "@eslint/js";
import globals from "globals";
import { exemptPages, pageRules } from "../../node/web/page/eslint.mjs";

/** Files that predate the linter, by directory. Do not add to this list. */
const exempt = {
  "bench/e2e": ["run.mjs"],
  "bench/e2e/acts/clients": [
    "agent-dispatch.mjs", "built-in-page.mjs", "client-races.mjs", "hands-and-reactions.mjs", "react-components.mjs",
    "reconnects.mjs", "sdk-encryption.mjs", "server-api.mjs", "server-sdks.mjs",
  ],
  "bench/e2e/acts/codecs": ["codec-features.mjs"],
  "bench/e2e/acts/gate": [
    "demo-page.mjs", "firefox.mjs", "join.mjs", "mesh-routing.mjs", "messages-and-mute.mjs", "permissions.mjs",
    "streams-and-rpc.mjs", "subscriptions.mjs", "tokens-and-leaving.mjs",
  ],
  "bench/e2e/acts/ingress": ["whip-browser.mjs", "whip-ffmpeg.mjs"],
  "bench/e2e/acts/monitoring": ["console.mjs", "idle-participant-cost.mjs", "prometheus-alerts.mjs"],
  "bench/e2e/acts/network": ["turn.mjs"],
  "bench/e2e/acts/phones": ["sip-phones.mjs"],
  "bench/e2e/acts/recording": ["recorded-files.mjs"],
  "bench/e2e/acts/timings": [
    "congested-link.mjs", "drain.mjs", "full-resolution.mjs", "live-stream.mjs", "newcomer-latency.mjs", "reverse-proxies.mjs",
  ],
  "bench/e2e/lib": [
    "act.mjs", "baresip.mjs", "browser.mjs", "check.mjs", "namespace.mjs", "people.mjs", "program.mjs",
    "sipp.mjs", "site.mjs", "token.mjs", "waveform.mjs",
  ],
  "bench/e2e/page": ["client.mjs", "drawn.mjs", "http.mjs", "media.mjs", "meet.jsx"],
  "bench/e2e/sdk": ["calls.mjs"],
  ...exemptPages,
};

export default [
  {
    ignores: [
      ".ci/python/venv/",
      "bench/e2e/venv/",
      "bench/e2e/sdk/newest/venv/",
      "bench/out/",
      "node/web/assets/bundles/",
      ...Object.entries(exempt).flatMap(([directory, names]) => names.map((name) => `${directory}/${name}`)),
    ],
  },
  {
    ...js.configs.recommended,
    files: ["**/*.{js,mjs,jsx}"],
    // Test drivers also need the browser's globals, for the functions that they evaluate in a page.
    languageOptions: { globals: globals.browser, parserOptions: { ecmaFeatures: { jsx: true } } },
  },
  {
    files: ["**/*.{js,mjs}"],
    ignores: ["**/page/**", "!node/*/page/test/**", "!bench/e2e/acts/page/*.mjs", "!bench/e2e/acts/page/drafts/**"],
    languageOptions: { globals: globals.nodeBuiltin },
  },
  {
    files: ["bench/e2e/**/*.mjs"],
    ignores: ["bench/e2e/lib/deployment.mjs", "bench/e2e/weak/server.mjs"], // the latter starts livekit-server
    rules: {
      "no-restricted-imports": ["error", {
        patterns: [{ group: ["**/nodeprocess.mjs"], message: "Start nodes with Deployment.start, from lib/deployment.mjs." }],
      }],
    },
  },
  ...pageRules,
];
