// ESLint's recommended rules for the JavaScript of the whole repository. Run `make lint-js`:
// paths are relative to the repository root.
import js from "@eslint/js";
import globals from "globals";
import { exemptPages, pageRules } from "../../node/web/page/eslint.mjs";

/** Files that predate the linter, by directory. Do not add to this list. */
const exempt = {
  "bench/e2e": ["run.mjs"],
  "bench/e2e/cases": [
    "again.mjs", "agent.mjs", "alerts.mjs", "backend.mjs", "broadcast.mjs", "codecs.mjs", "components.mjs", "console.mjs",
    "demo.mjs", "doors.mjs", "drain.mjs", "ffmpeg.mjs", "figures.mjs", "firefox.mjs", "gestures.mjs", "haste.mjs", "join.mjs",
    "live.mjs", "mesh.mjs", "narrow.mjs", "pages.mjs", "phones.mjs", "proxies.mjs", "record.mjs", "rights.mjs", "sdk.mjs",
    "secret.mjs", "sharp.mjs", "talk.mjs", "turn.mjs", "watch.mjs", "whip.mjs", "words.mjs",
  ],
  "bench/e2e/lib": [
    "act.mjs", "baresip.mjs", "browser.mjs", "check.mjs", "cluster.mjs", "namespace.mjs", "people.mjs", "program.mjs",
    "served.mjs", "sipp.mjs", "site.mjs", "token.mjs", "waveform.mjs",
  ],
  "bench/e2e/page": ["client.mjs", "drawn.mjs", "http.mjs", "media.mjs", "meet.jsx"],
  "bench/e2e/sdk": ["calls.mjs"],
  "bench/load/report": ["page.js"],
  "bench/load/report/uplot": ["uPlot.iife.min.js"],
  ...exemptPages,
};

/** Scripts in bench/e2e that start nodes without network/deployment.mjs. Do not add to this list. */
const ownLauncher = [
  "cases/{hls,https,ingress,interop,kamailio,oldclient,screens,service,settings,subtitles,turnproxy}.mjs",
  "large/meeting.mjs", "scaling/*.mjs", "test/standing.test.mjs", "verdicts/stage.mjs", "weak/nodes.mjs",
];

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
    ignores: ["**/page/**", "!node/*/page/test/**"],
    languageOptions: { globals: globals.nodeBuiltin },
  },
  {
    files: ["bench/e2e/**/*.mjs"],
    ignores: ["network/deployment.mjs", ...ownLauncher].map((name) => `bench/e2e/${name}`),
    rules: {
      "no-restricted-syntax": ["error", {
        selector: "NewExpression[callee.name=/^(Cluster|Served|Datacentre)$/]",
        message: "Start nodes with Deployment.start, from network/deployment.mjs.",
      }],
    },
  },
  ...pageRules,
];
