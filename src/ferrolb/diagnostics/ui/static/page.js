// Keeps the page current, and shows when it is not. All content comes from the server.
"use strict";

const SILENCE_MS = 10000; // the server sends an event twice a second
const MAX_NEWS = 5;
const USERS_OWN = { details: "open", input: "value", option: "selected" };

const element = (id) => document.getElementById(id);
const form = element("search");
const field = form.elements.q;
const NOT_CURRENT = "Not current: ";
const title = document.title.replace(new RegExp(`^${NOT_CURRENT}`), "");
const requests = new Set();
const readHeadlines = () => JSON.parse(element("view").dataset.headlines);
let events, silence, focused;
let headlines = readHeadlines();
let searched = field.value;

// For screen readers.
function announce(text) {
  const news = element("news");
  news.appendChild(document.createElement("p")).textContent = text;
  if (news.children.length > MAX_NEWS) news.firstChild.remove();
}

function showLost(isLost) {
  document.title = isLost || element("late") ? NOT_CURRENT + title : title;
  if (isLost === document.body.classList.contains("lost")) return;
  document.body.classList.toggle("lost", isLost);
  element("lost").textContent = isLost
    ? `Not current: ferrolb ui has ended or does not answer. This is the state of ${element("view").dataset.readAt}.`
    : "";
}

function expectEvent() {
  clearTimeout(silence);
  silence = setTimeout(showLost, SILENCE_MS, true);
}

function onEvent(event) {
  expectEvent();
  if (Number(event.data) <= Number(element("view").dataset.version) && searched === field.value) showLost(false);
  else if (!requests.size) htmx.trigger(form, "refresh");
}

// A hidden tab gets no updates, and leaves its connection to other tabs.
function followWhileVisible() {
  events?.close();
  clearTimeout(silence);
  if (document.hidden) return;
  events = new EventSource("events");
  events.onmessage = onEvent;
  events.onerror = () => showLost(true);
  expectEvent();
}

function afterUpdate() {
  showLost(false);
  if (focused && !focused.isConnected) element("main").focus({ preventScroll: true });
  const earlier = headlines;
  headlines = readHeadlines();
  headlines.filter((one) => !earlier.includes(one)).slice(0, MAX_NEWS).forEach(announce);
  if (searched === field.value) return;
  searched = field.value;
  announce(document.querySelector("h1").textContent);
}

// So that Back and a reload find the search again.
function rememberSearch() {
  const address = new URL(location);
  if (field.value) address.searchParams.set("q", field.value);
  else address.searchParams.delete("q");
  history.replaceState(null, "", address);
}

// Without a final line break, a shell waits for Enter before it runs the last command.
async function copyCommands(button) {
  const block = button.parentElement.querySelector("pre");
  try {
    await navigator.clipboard.writeText([...block.children].map((line) => line.textContent).join("\n"));
    button.textContent = "Copied";
    announce("Copied");
  } catch {
    getSelection().selectAllChildren(block);
    button.textContent = "Selected";
    announce("The browser does not allow copying. The commands are selected.");
  }
  button.addEventListener("blur", () => (button.textContent = "Copy"), { once: true });
}

// An update leaves alone what the user has unfolded, typed or chosen.
htmx.registerExtension("users-own", {
  htmx_before_morph_attr: (node, { attrName }) => attrName !== USERS_OWN[node.localName],
});

document.addEventListener("click", ({ target }) => target.matches("button.copy") && copyCommands(target));
// On the document, so that the search has been sent: this takes milliseconds.
document.addEventListener("input", ({ target }) => target === field && rememberSearch());
// After Back, the browser may show the filters as they were left, above the earlier rows.
window.addEventListener("pageshow", ({ persisted }) => persisted && element("filters")?.reset());
form.addEventListener("htmx:before:request", ({ detail }) => requests.add(detail.ctx));
form.addEventListener("htmx:finally:request", ({ detail: { ctx } }) => {
  requests.delete(ctx);
  if (ctx.status === "swapped" && ctx.response.raw.ok) afterUpdate();
});
for (const name of ["htmx:error", "htmx:response:error"]) {
  form.addEventListener(name, () => showLost(true));
}
document.addEventListener("htmx:before:swap", () => (focused = document.activeElement));
document.addEventListener("keydown", (event) => {
  if (event.key === "k" && (event.ctrlKey || event.metaKey)) {
    event.preventDefault();
    field.focus();
    field.select();
  }
});
document.addEventListener("visibilitychange", followWhileVisible);
followWhileVisible();
