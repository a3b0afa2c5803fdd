// The rules of drafts, against another user who changes the same fields.
import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";
import {
  acceptAudience, conflictsOf, discardDraft, draftArrived, editFields, resolveConflicts, submissionOf, valuesOf,
} from "../state/drafts.js";
import { Store } from "../state/store.js";

test("a save sends what the user changed, and replaces only values that they have seen", () => {
  let saves = 0, conflicts = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const { pick } = seeded(seed);
    const store = new Store({ drafts: {} }), form = { key: "form", stored: { a: 0, b: 0, c: 0 } };
    const typed = new Map(); // by field: the value, and the stored one that the user knew
    const conflicting = () => [...typed].filter(([name, { value, knew }]) => ![value, knew].includes(form.stored[name]));
    for (let step = 0; step < 40; step++) {
      const name = pick(["a", "b", "c"]), value = 100 * step + 1, action = pick(["edit", "other", "save", "mine", "theirs"]);
      if (action === "edit") {
        store.update(editFields, form, { [name]: value });
        typed.set(name, { knew: form.stored[name], ...typed.get(name), value });
      } else if (action === "other") {
        form.stored = { ...form.stored, [name]: value };
      } else if (action !== "save") {
        store.update(resolveConflicts, form, action);
        for (const [field, entry] of conflicting()) {
          if (action === "mine") entry.knew = form.stored[field];
          else typed.delete(field);
        }
      } else if (conflicting().length) {
        assert.throws(() => submissionOf(store.state, form), /draftConflict/, `seed ${seed}`);
        conflicts++;
      } else {
        const { changes } = submissionOf(store.state, form);
        assert.deepEqual(Object.keys(changes).sort(), [...typed.keys()].sort(), `seed ${seed}`);
        form.stored = { ...form.stored, ...changes };
        store.update(draftArrived, form.key, changes);
        typed.clear();
        saves++;
      }
      const own = Object.fromEntries([...typed].map(([field, entry]) => [field, entry.value]));
      assert.deepEqual(valuesOf(store.state, form), { ...form.stored, ...own }, `seed ${seed}`);
    }
  }
  assert.ok(saves > 100 && conflicts > 50, `${saves} saves, ${conflicts} conflicts`);
});

test("what is typed during a save stays, and does not conflict with that save", () => {
  const store = new Store({ drafts: {} }), form = { key: "form", stored: { title: "A" } };
  store.update(editFields, form, { title: "B " });
  const { changes } = submissionOf(store.state, form), saved = { key: "form", stored: { title: "B" } };
  store.update(editFields, form, { title: "B C" });
  store.update(draftArrived, "form", changes, saved.stored);
  assert.deepEqual([valuesOf(store.state, saved), conflictsOf(store.state, saved)], [{ title: "B C" }, []]);
});

test("a draft is not sent to a new audience until the user agrees, even if they keep typing", () => {
  const store = new Store({ drafts: {} }), group = { key: "chat", stored: { text: "" }, audience: "group" };
  const everyone = { ...group, audience: "main" };
  store.update(editFields, group, { text: "Between" });
  store.update(editFields, everyone, { text: "Between us" });
  assert.throws(() => submissionOf(store.state, everyone), /draftAudience/);
  store.update(acceptAudience, everyone);
  assert.deepEqual(submissionOf(store.state, everyone).changes, { text: "Between us" });
  store.update(discardDraft, everyone);
  assert.deepEqual(store.state.drafts, {});
});
