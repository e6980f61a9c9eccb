// All the script of the console: fragments that change, buttons that copy, and downloads that leave the page as it was. Without it every page reads
// and every form works.
"use strict";

document.documentElement.classList.add("scripted");

// The one place where text becomes markup: fragments that this server rendered, from a stream of the same origin.
const policy = globalThis.trustedTypes?.createPolicy("live", { createHTML: (text) => text }) ?? { createHTML: (text) => text };

// Makes an element like a fresh one in place. Whoever is on a link stays on it, what is open stays open, and what is being typed stays. What has an id is
// found by it, so that nothing typed for one thing ends up at another.
function merge(old, fresh) {
  // The sender does not know what is in this element.
  if (fresh.hasAttribute("data-keep")) return;
  // A form keeps its token, or the second click of a double click would be a new request.
  if (old.name === "idempotency-key" && fresh.name === old.name) return;
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name) && name !== "open") old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  mergeChildren(old, fresh);
}

function mergeChildren(old, fresh) {
  const ids = new Set([...fresh.children].map((child) => child.id));
  for (const child of [...old.children]) if (child.id && !ids.has(child.id)) child.remove();
  let next = old.firstChild;
  for (const node of [...fresh.childNodes]) {
    const alike = next && !next.id && next.nodeName === node.nodeName ? next : null;
    const known = node.id ? [...old.children].find((child) => child.id === node.id) : alike;
    if (!known) {
      old.insertBefore(node, next);
      continue;
    }
    if (known === next) next = next.nextSibling;
    else old.insertBefore(known, next);
    if (known.nodeType === Node.ELEMENT_NODE) merge(known, node);
    else if (known.data !== node.data) known.data = node.data;
  }
  while (next) {
    const gone = next;
    next = next.nextSibling;
    gone.remove();
  }
}

function parse(markup) {
  const template = document.createElement("template");
  template.innerHTML = policy.createHTML(markup);
  showTimes(template.content);
  return template.content;
}

function show(id, markup) {
  const element = document.getElementById(id);
  if (!element) return;
  const before = element.textContent;
  mergeChildren(element, parse(markup));
  if (["state", "facts", "restore"].includes(id) && element.textContent !== before) refresh();
  // Refreshing the list reads every cluster, so a burst of changes causes one refresh.
  if (id === "clusters" && element.textContent !== before) refreshIn(1);
}

function follow(path) {
  const stream = new EventSource(path);
  stream.addEventListener("fragment", (event) => {
    const end = event.data.indexOf("\n");
    show(event.data.slice(0, end), event.data.slice(end + 1));
  });
  stream.addEventListener("leave", (event) => {
    stream.close();
    location.assign(event.data);
  });
  // The browser connects again by itself, unless it was refused. Then the session has ended or the cluster is gone, which the page says when it is
  // loaded again; or the service is busy.
  stream.addEventListener("error", async () => {
    if (stream.readyState !== EventSource.CLOSED) return;
    const status = await fetch(path, { method: "HEAD" }).then((answer) => answer.status, () => 0);
    if (status === 401 || status === 404) location.reload();
    else setTimeout(follow, 5000, path);
  });
}

if (document.body.dataset.live) follow(document.body.dataset.live);

document.addEventListener("click", async (event) => {
  const button = event.target.closest("[data-copy]");
  if (!button) return;
  await navigator.clipboard.writeText(document.getElementById(button.dataset.copy).textContent);
  // Seen on the button, heard from the status beside it.
  const [seen, heard] = [button.firstElementChild, button.nextElementSibling];
  seen.textContent = heard.textContent = "Copied";
  setTimeout(() => { seen.textContent = "Copy"; heard.textContent = ""; }, 2000);
});

// A second click would cancel the page that the first one leads to, which may show a secret once.
const justSent = new WeakSet();
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (form.method !== "post") return;
  if (justSent.has(form)) return event.preventDefault();
  justSent.add(form);
  setTimeout(() => justSent.delete(form), 2000);
});

// A page that Back takes from memory would have used tokens, and its secret.
addEventListener("pageshow", (event) => {
  if (event.persisted) location.reload();
});

// A download sent by script, so that the list on the page shows what was made. When that does not work, the form is sent as without scripts: its hidden
// key makes that the same request.
document.addEventListener("submit", async (event) => {
  const form = event.target;
  if (!form.matches("[data-download]") || event.defaultPrevented) return;
  event.preventDefault();
  try {
    const response = await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) });
    const name = /filename="([^"]+)"/.exec(response.headers.get("content-disposition") ?? "")?.[1];
    if (!response.ok || !name) throw new Error("not a file");
    const link = document.createElement("a");
    link.href = URL.createObjectURL(await response.blob());
    link.download = name;
    link.click();
    location.replace(location.pathname);
  } catch {
    form.submit();
  }
});

const relative = new Intl.RelativeTimeFormat("en", { style: "narrow" });

const zone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "Etc/Unknown";

// 2026-03-01T14:05:00 in the browser's time zone.
const localTime = (at) => new Date(at - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);

// Shows exact times in the browser's time zone, and others relative to now, with the local time as a tooltip.
function showTimes(root) {
  for (const element of root.querySelectorAll("[data-zone]")) element.textContent = zone;
  for (const element of root.querySelectorAll("time.exact")) {
    const local = localTime(new Date(element.dateTime)).replace("T", " ");
    // Replacing the text would end a selection.
    if (element.textContent !== local) element.textContent = local;
    element.title = zone;
  }
  for (const element of root.querySelectorAll("time:not(.exact)")) {
    const at = new Date(element.dateTime);
    const minutes = (at - Date.now()) / 60_000;
    const [unit, size] = [["day", 1440], ["hour", 60], ["minute", 1]].find(([, size]) => Math.abs(minutes) >= size) ?? [];
    element.textContent = unit ? relative.format(Math.round(minutes / size), unit) : "just now";
    element.title = at.toLocaleString();
  }
}

showTimes(document);
setInterval(showTimes, 30_000, document);

// The moment of a restore or clone is picked or typed, in the browser's time zone. The newest period comes first and reaches the present.
const picker = document.getElementById("picked");
if (picker) {
  const typed = picker.closest(".moment").querySelector("[type=text]");
  const periods = picker.dataset.periods.split(" ").filter(Boolean).map((period) => period.split("/").map((at) => new Date(at)));
  const check = () => {
    if (!periods.length) return;
    picker.min = localTime(periods.at(-1)[0]);
    picker.max = localTime(new Date(Math.max(Date.now(), periods[0][1])));
    const at = new Date(picker.value);
    const isInside = periods.some(([from, to], index) => from <= at && (index === 0 || at <= to));
    picker.setCustomValidity(!picker.value || isInside ? "" : "Pick a time within one of the periods.");
  };
  picker.form.elements.zone.value = zone;
  picker.addEventListener("focus", check);
  picker.addEventListener("input", () => { typed.value = ""; check(); });
  typed.addEventListener("input", () => { picker.value = ""; check(); });
  check();
}

// An element with `data-refresh` is reloaded every that many seconds, unless the page is hidden or the user is selecting text.
const refreshed = document.querySelector("[data-refresh]");
let refreshTimer;
let latestRefresh = 0;

async function refresh() {
  if (!refreshed) return;
  clearTimeout(refreshTimer);
  const attempt = ++latestRefresh;
  if (!document.hidden && getSelection().isCollapsed) {
    const markup = await fetch(location.href, { signal: AbortSignal.timeout(30_000) }).then((response) => (response.ok ? response.text() : "")).catch(() => "");
    if (attempt !== latestRefresh) return;
    const fresh = parse(markup).getElementById(refreshed.id);
    refreshed.classList.toggle("stale", !fresh);
    if (fresh) merge(refreshed, fresh);
  }
  // Only the first refresh may be immediate.
  refreshIn(Number(refreshed.dataset.refresh) || 5);
}

// Also discards a refresh in progress, whose response may be older than the page.
function refreshIn(seconds) {
  clearTimeout(refreshTimer);
  latestRefresh++;
  refreshTimer = setTimeout(refresh, seconds * 1000);
}

if (refreshed) refreshIn(refreshed.dataset.refresh);
document.addEventListener("visibilitychange", refresh);

// A success notice belongs to one action: it does not return on reload, and it disappears by itself.
const address = new URL(location.href);
if (address.searchParams.has("done")) {
  address.searchParams.delete("done");
  history.replaceState(null, "", address);
  setTimeout(() => document.querySelector(".notice")?.remove(), 12_000);
}

document.addEventListener("keydown", (event) => {
  const search = document.getElementById("search");
  const isShortcut = event.metaKey || event.ctrlKey ? event.key === "k" : event.key === "/" && !event.target.matches("input, select, textarea");
  if (!search || !isShortcut) return;
  event.preventDefault();
  search.focus();
});

// Shows a graph's value under the pointer.
function showValue(event) {
  const plot = event.target.closest(".plot");
  if (!plot) return;
  const values = plot.dataset.values.split("|");
  const box = plot.getBoundingClientRect();
  const index = Math.round(((event.clientX - box.left) / box.width) * (values.length - 1));
  const at = new Date((Number(plot.dataset.start) + index * plot.dataset.step) * 60_000);
  const isInside = event.type !== "mouseout" && index in values;
  plot.querySelector(".tip").textContent = isInside ? `${values[index]} at ${at.toLocaleTimeString([], { timeStyle: "short" })}` : "";
  plot.querySelector(".cursor").setAttribute("d", isInside ? `M${index} 0V100` : "");
}

for (const type of ["pointermove", "pointerdown", "mouseout"]) document.addEventListener(type, showValue);
