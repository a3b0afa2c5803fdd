// ESLint's rules for the three pages; see docs/pages.md. bench/e2e/eslint.config.mjs includes them, so paths are
// relative to the repository root. Run `make lint-js`.

/** Files that predate the linter, by directory. Do not add to this list. */
export const exemptPages = {
  "node/admin/page/state": ["mesh.js", "text.js", "travel.js"],
  "node/admin/page/ui": ["map.js", "room.js"],
  "node/web/page": ["app.js", "i18n.js"],
  "node/web/page/client": ["chat.js", "data.js", "outage.js", "peers.js", "regions.js", "socket.js", "stats.js"],
  "node/web/page/state/layout": ["stage.js"],
  "node/web/page/ui": ["weblinks.js"],
};

/** The modules of node/web/page that know nothing of calls. */
const TOOLKIT = new RegExp("^(i18n|browser/(keptdrafts|language|storage)|client/sleep|state/(drafts|effects|feedback|intervals|loop|store)"
  + "|ui/(chart|chartscales|dialogs|download|drafts|elements|popovers|render|widgets))$");

/** It reads the text, so that it also finds the imports of types. */
const publicSurface = {
  create: (context) => ({
    Program() {
      for (const { 1: module, index } of context.sourceCode.text.matchAll(/web\/page\/([\w/]+)\.js"/g)) {
        if (TOOLKIT.test(module) || /(^|\/)extension$/.test(module)) continue;
        context.report({ loc: context.sourceCode.getLocFromIndex(index), message: "Use the call through an extension.js." });
      }
    },
  }),
};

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

export const pageRules = [
  {
    files: ["node/{admin,meet,web}/page/**/*.js", "bench/load/{probe,report}/page/*.js"],
    ignores: ["node/web/page/client/watchdog.js"],
    plugins: { maille: { rules: { "type-checked": typeChecked, "public-surface": publicSurface } } },
    rules: { "maille/type-checked": "error" },
  },
  { files: ["node/{admin,meet}/page/**/*.js", "bench/load/report/page/*.js"], rules: { "maille/public-surface": "error" } },
  pagePart("client", ["ui", "media", "state"], ["i18n.js"]),
  pagePart("state", ["ui", "media"]),
  {
    files: ["node/*/page/{client,state}/**/*.js"],
    rules: { "no-restricted-globals": ["error", { name: "document", message: "Only ui and media use the DOM." }] },
  },
  {
    files: ["node/meet/page/state/**/*.js"],
    ignores: ["node/meet/page/state/loop/loop.js"],
    rules: {
      "no-restricted-syntax": ["error", ...Object.entries({
        "ClassDeclaration:not([superClass.name=/Error$/])": "State is typed data with pure transitions.",
        ":function[async=true] Identifier[name=/^(state|later)$/]:not(MemberExpression > .property)": "A task gives its result to a transition.",
        "CallExpression[callee.name=/^(setTimeout|setInterval|sleep)$/]": "Wait with isDue, or use poll.",
        "CallExpression[callee.object.name='Math'][callee.property.name='random']": "Read state.random.",
        "CallExpression[callee.object.name=/^(Date|performance)$/][callee.property.name='now']": "Read the state's time.",
      }).map(([selector, message]) => ({ selector, message }))],
    },
  },
];
