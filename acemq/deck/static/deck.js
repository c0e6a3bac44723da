// Local times, countdowns, copy buttons and the refresh. Every view and act works without this script.

const REFRESH_MS = 5000;
const ANSWER_MS = 15000;
const ACT = "acemq-act";
const UNITS = [["d", 86400], ["h", 3600], ["m", 60], ["s", 1]];

const all = (selector, within = document) => [...within.querySelectorAll(selector)];
const two = (number) => String(number).padStart(2, "0");
const clock = (at) => `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
const day = (at) => `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())}`;

function button(text, press) {
  const made = Object.assign(document.createElement("button"), { type: "button", className: "small", textContent: text });
  made.addEventListener("click", () => press(made));
  return made;
}

function enhance(part) {
  for (const time of all("time", part)) {
    const at = new Date(time.dateTime);
    const minute = clock(at).slice(0, 5);
    time.textContent = day(at) !== day(new Date()) ? `${day(at)} ${minute}` : time.closest(".chart") ? minute : clock(at);
  }
  // From the seconds that the server has counted: the clock of this computer may be wrong.
  for (const each of all("[data-left]", part)) each.dataset.end = performance.now() + each.dataset.left * 1000;
  for (const code of navigator.clipboard ? all("[data-copy]", part) : []) {
    code.after(button("Copy", async (pressed) => {
      await navigator.clipboard.writeText(code.textContent);
      pressed.textContent = "Copied";
    }));
  }
}

function span(seconds) {
  const parts = [];
  for (const [unit, size] of UNITS.filter(([, size]) => size <= seconds).slice(0, 2)) {
    if (seconds >= size) parts.push(`${Math.floor(seconds / size)}\xa0${unit}`);
    seconds %= size;
  }
  return parts.join("\xa0") || "0\xa0s";
}

function countDown() {
  for (const each of all("[data-end]")) each.textContent = span(Math.round((each.dataset.end - performance.now()) / 1000));
}

function showZone() {
  const minutes = -new Date().getTimezoneOffset(), size = Math.abs(minutes), zone = document.getElementById("zone");
  if (zone && minutes) zone.textContent = `${minutes < 0 ? "−" : "+"}${two(Math.floor(size / 60))}:${two(size % 60)}`;
}

// The refresh

function isInUse(part) {
  const selection = getSelection();
  return part.contains(document.activeElement)
    || (matchMedia("(hover: hover)").matches && part.matches(":hover"))
    || (!selection.isCollapsed && selection.containsNode(part, true))
    || part.querySelector("input:checked, details[open]") !== null;
}

function keepLive(line) {
  const liveness = document.getElementById("liveness");
  let isStopped = false;

  function say(shape, text) {
    liveness.className = `state ${shape}`;
    liveness.textContent = text;
  }

  async function refresh() {
    const answer = await fetch(location.href, { headers: { "Acemq-Refresh": "1" }, signal: AbortSignal.timeout(ANSWER_MS) });
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    const time = page.querySelector("[data-refresh] time");
    if (!answer.ok || !time) throw new Error(`status ${answer.status}`);  // also the sign-in page of a proxy
    if (isStopped) return;
    const parts = all("[data-live]"), free = parts.filter((part) => !isInUse(part));
    for (const part of free) {
      const fresh = page.getElementById(part.id);
      if (!fresh) continue;
      enhance(fresh);
      part.replaceWith(fresh);
    }
    line.querySelector("time").replaceWith(time);
    enhance(line);
    if (free.length < parts.length) say("wait", "live, except where you are ·");
    else say("", "live ·");
  }

  async function turn() {
    if (!isStopped && !document.hidden) await refresh().catch(() => isStopped || say("watch", "not live since"));
    setTimeout(turn, REFRESH_MS);
  }

  line.append(button("Stop refresh", (pressed) => {
    isStopped = !isStopped;
    pressed.textContent = isStopped ? "Go live" : "Stop refresh";
    say(isStopped ? "pause" : "wait", isStopped ? "refresh stopped at" : "read at");
  }));
  say("", "live ·");
  setTimeout(turn, REFRESH_MS);
}

// Acts

// The time of its preview names a bulk act. Only the tab that has sent one slice sends the next, and only once.
const actOf = (form) => new URL(form.action).searchParams.get("before");

addEventListener("submit", (event) => {
  const form = event.target;
  if (form.method !== "post") return;
  if (form.ariaBusy === "true") return event.preventDefault();  // a double click
  form.ariaBusy = "true";
  if (actOf(form)) sessionStorage.setItem(ACT, actOf(form));
});
addEventListener("pageshow", () => all("[aria-busy]").forEach((form) => form.removeAttribute("aria-busy")));

const isInProgress = () => all("meta[http-equiv=refresh]").length > 0;

function continueAct() {
  const [form] = all("[data-continue]"), [stop] = all("[data-stop]"), sent = sessionStorage.getItem(ACT);
  let next;
  stop?.addEventListener("click", (event) => {
    sessionStorage.removeItem(ACT);
    clearTimeout(next);
    if (!next) return;
    event.preventDefault();  // A sent slice would go on.
    stop.textContent = form.ariaBusy ? "Stopping…" : "See what is left";
  }, { once: true });
  if (isInProgress()) return sent || stop?.click();
  sessionStorage.removeItem(ACT);
  if (form && sent === actOf(form)) next = setTimeout(() => form.requestSubmit(), 300);  // after the numbers are painted
}

const address = new URL(location.href);
const passing = ["said", "ticket", "ticket_until", "ticket_stop"].filter((name) => address.searchParams.has(name));
if (passing.length && !isInProgress()) {  // a result is no part of a link for a colleague
  passing.forEach((name) => address.searchParams.delete(name));
  history.replaceState(null, "", address);
}
enhance(document);
showZone();
setInterval(countDown, 1000);
all("[data-refresh]").forEach(keepLive);
for (const choice of all(".theme input")) {
  choice.addEventListener("change", () => {
    fetch(choice.form.action, { method: "POST", body: new URLSearchParams(new FormData(choice.form)), redirect: "manual" });
    for (const each of all(".theme input")) each.defaultChecked = each === choice;
    document.documentElement.dataset.theme = choice.value;
  });
}
addEventListener("load", continueAct);
