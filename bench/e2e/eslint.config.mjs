// ESLint's recommended rules for the JavaScript of the whole repository. Run `make lint-js`:
// paths are relative to the repository root.
import js from "@eslint/js";
import globals from "globals";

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
  "node/admin/page/state": ["mesh.js", "text.js", "travel.js"],
  "node/admin/page/ui": ["map.js", "room.js"],
  "node/web/page": ["app.js", "i18n.js"],
  "node/web/page/client": ["chat.js", "data.js", "outage.js", "peers.js", "regions.js", "socket.js", "stats.js"],
  "node/web/page/state/layout": ["stage.js"],
  "node/web/page/ui": ["weblinks.js"],
};

/** Scripts in bench/e2e that start nodes without network/deployment.mjs. Do not add to this list. */
const ownLauncher = [
  "cases/{hls,https,ingress,interop,kamailio,oldclient,screens,service,settings,subtitles,turnproxy}.mjs",
  "large/meeting.mjs", "scaling/*.mjs", "test/standing.test.mjs", "verdicts/stage.mjs", "weak/nodes.mjs",
];

/** tsc checks only the scripts that ask for it, because they import older ones without types. */
const typeChecked = {
  create: (context) => ({
    Program(node) {
      if (!context.sourceCode.text.startsWith("// @ts-check\n")) context.report({ node, message: "Start the file with // @ts-check." });
    },
  }),
};

/**
 * Keeps the modules in a directory of any page from importing certain directories and files.
 * @param {string} part
 * @param {string[]} directories
 * @param {string[]} [files]
 */
const pagePart = (part, directories, files = []) => ({
  files: [`node/*/page/${part}/**/*.js`],
  rules: {
    "no-restricted-imports": ["error", {
      patterns: [{
        regex: `/(${[...directories.map((name) => `${name}/`), ...files].join("|")})`,
        message: "Imports run from ui and media to state, and from there to client.",
      }],
    }],
  },
});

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
    ignores: ["**/page/**"],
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
  {
    files: ["node/{admin,meet,web}/page/**/*.js", "bench/load/probe/page/*.js"],
    ignores: ["node/web/page/client/watchdog.js"],
    plugins: { maille: { rules: { "type-checked": typeChecked } } },
    rules: { "maille/type-checked": "error" },
  },
  // The parts of a page; see docs/pages.md.
  pagePart("client", ["ui", "media", "state"], ["i18n.js"]),
  pagePart("state", ["ui", "media"]),
  {
    files: ["node/*/page/{client,state}/**/*.js"],
    rules: { "no-restricted-globals": ["error", { name: "document", message: "Only ui and media use the DOM." }] },
  },
];
