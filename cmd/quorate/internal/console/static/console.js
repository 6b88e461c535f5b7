// Adds what HTML alone cannot do: modal dialogs, a button that is disabled until a name is typed,
// and live updates. All pages and forms also work without this script.
"use strict";

for (const dialog of document.querySelectorAll("dialog[open]")) {
  dialog.close();
  dialog.showModal();
  dialog.addEventListener("close", () => {
    if (!dialog.open) location.assign(dialog.dataset.back);
  });
}

for (const input of document.querySelectorAll("input[data-name]")) {
  const button = input.form.querySelector("button");
  const check = () => { button.disabled = input.value.trim() !== input.dataset.name; };
  input.addEventListener("input", check);
  check();
}

// morph makes the children of shown equal to those of wanted. It changes only the nodes that differ,
// which preserves the focus, the selection, typed text and opened details.
function morph(shown, wanted) {
  const byID = new Map([...shown.children].map((child) => [child.id, child]));
  const stays = new Set([...wanted.children].map((child) => child.id));
  for (const [id, child] of byID) {
    if (id && !stays.has(id)) child.remove();
  }
  let next = shown.firstChild;
  const drop = () => { const gone = next; next = next.nextSibling; gone.remove(); };
  for (const want of [...wanted.childNodes]) {
    while (next?.nodeType === Node.TEXT_NODE && want.nodeType !== Node.TEXT_NODE) drop();
    const have = want.id ? byID.get(want.id) : next?.id ? null : next;
    if (have?.nodeName !== want.nodeName) {
      shown.insertBefore(want, next);
      continue;
    }
    if (have === next) next = next.nextSibling;
    else shown.insertBefore(have, next);
    if (have.isEqualNode(want)) continue;
    if (want.nodeType !== Node.ELEMENT_NODE) {
      have.data = want.data;
      continue;
    }
    for (const { name } of [...have.attributes]) {
      if (name !== "open" && !want.hasAttribute(name)) have.removeAttribute(name);
    }
    for (const { name, value } of want.attributes) {
      if (have.getAttribute(name) !== value) have.setAttribute(name, value);
    }
    morph(have, want);
  }
  while (next) drop();
}

// The console sends an event every second. After this many milliseconds without one, the script reconnects.
const streamTimeout = 3500;
let stream, watchdog;

function resetWatchdog() {
  clearTimeout(watchdog);
  watchdog = setTimeout(() => {
    document.getElementById("lost").hidden = false;
    follow();
  }, streamTimeout);
}

// A hidden tab closes its stream, because a browser allows only six connections to one server.
// The exception is the page of work that stops once nobody waits for it.
function follow() {
  stream?.close();
  clearTimeout(watchdog);
  if (document.hidden && !("awaited" in document.body.dataset)) return;
  resetWatchdog();
  stream = new EventSource(location.href);
  stream.onmessage = (event) => {
    const update = JSON.parse(event.data);
    resetWatchdog();
    if (update.reload) {
      stream.close();
      location.reload();
    }
    document.getElementById("lost").hidden = true;
    if (update.title) document.title = update.title + " · Quorate";
    const focused = document.activeElement;
    for (const [id, html] of Object.entries(update.parts ?? {})) {
      const wanted = document.createElement("template");
      wanted.innerHTML = html;
      morph(document.getElementById(id), wanted.content);
    }
    if (focused !== document.activeElement) focused?.focus({ preventScroll: true }); // Moving a row takes the focus away.
  };
}

if ("live" in document.body.dataset) {
  document.addEventListener("visibilitychange", follow);
  follow();
}
