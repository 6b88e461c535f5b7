// What HTML cannot do by itself: a modal dialog, a button that waits for a typed name, and a page
// that keeps up to date. Without this script all pages read and all forms work.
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

// morph gives an element the children of another one, and touches only what differs. So the
// focus, a selection, typed text and opened details stay.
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

// The console sends an event each second. One that is missed for this long is asked again.
const patience = 3500;
let stream, watchdog;

function expect() {
  clearTimeout(watchdog);
  watchdog = setTimeout(() => {
    document.getElementById("lost").hidden = false;
    follow();
  }, patience);
}

// A hidden tab gives its stream up: a browser keeps no more than six connections to one server.
function follow() {
  stream?.close();
  clearTimeout(watchdog);
  if (document.hidden) return;
  expect();
  stream = new EventSource(location.href);
  stream.onmessage = (event) => {
    const update = JSON.parse(event.data);
    expect();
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
    if (focused !== document.activeElement) focused?.focus({ preventScroll: true }); // its row has moved
  };
}

if ("live" in document.body.dataset) {
  document.addEventListener("visibilitychange", follow);
  follow();
}
