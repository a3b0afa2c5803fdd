// @ts-check
// Warns the users of old browsers. It is a classic script in old syntax, because they may fail to parse the modules.
(function () {
  var warning = document.getElementById("old-browser");
  if (!warning || ("RTCPeerConnection" in window && "showPopover" in HTMLElement.prototype)) return;
  var french = /^fr/i.test(navigator.language);
  warning.lang = french ? "fr" : "en";
  warning.textContent = french
    ? "Ce navigateur est trop ancien ou incomplet : la réunion risque de ne pas fonctionner. Utilisez au moins Chrome ou Edge 114, Firefox 125 ou Safari 17."
    : "This browser is too old or incomplete, so the meeting may not work. Use at least Chrome or Edge 114, Firefox 125 or Safari 17.";
  warning.hidden = false;
})();
