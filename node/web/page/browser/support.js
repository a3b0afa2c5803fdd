// @ts-check
// Warns the users of old browsers. It is a classic script in old syntax, because they may fail to parse the modules.
(function () {
  var warning = document.getElementById("old-browser");
  if (!warning || ("RTCPeerConnection" in window && "showPopover" in HTMLElement.prototype)) return;
  /** @type {Record<string, string>} */
  var texts = {
    en: "This browser is too old or incomplete, so the meeting may not work. Use at least:",
    fr: "Ce navigateur est trop ancien ou incomplet\u00a0: la réunion risque de ne pas fonctionner. "
      + "Utilisez au moins\u00a0:",
    de: "Dieser Browser ist zu alt oder unvollständig, daher kann die Besprechung scheitern. Nutzen Sie mindestens:",
    nl: "Deze browser is te oud of onvolledig, dus de vergadering werkt mogelijk niet. Gebruik minstens:",
  };
  var wanted = navigator.language.slice(0, 2).toLowerCase();
  warning.lang = wanted in texts ? wanted : "en";
  warning.textContent = texts[warning.lang] + " Chrome 114, Edge 114, Firefox 125, Safari 17.";
  warning.hidden = false;
})();
