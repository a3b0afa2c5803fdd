// @ts-check
// Browsers cut a paste to a field's maxlength without a word. This lets the whole text in. The field is then invalid,
// and the browser says by how much, in the user's language.

/** Call this once per page. */
export function keepLongPastes() {
  addEventListener("beforeinput", ({ target: field, inputType }) => {
    if (!(field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement)) return;
    const { maxLength } = field;
    if (maxLength < 0 || !["insertFromPaste", "insertFromDrop"].includes(inputType)) return;
    field.removeAttribute("maxlength");
    setTimeout(() => {
      field.maxLength = maxLength;
      if (field.validity.tooLong) field.reportValidity();
    });
  }, { capture: true });
}
