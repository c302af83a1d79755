"use strict";
// The UI works without this script. The script shows times in the local time zone, submits sign-in
// codes, and keeps the visible page up to date.
(() => {
  const body = document.body, live = document.getElementById("live"), notice = document.getElementById("notice");
  const others = (body.dataset.others || "").split(" ").filter(Boolean);
  const here = location.pathname + location.search;

  // A sign-in link has its code in the URL fragment, which is never sent to a server. Remove the code
  // from the address bar before submitting it.
  const link = document.getElementById("link");
  if (link) {
    const code = location.hash.slice(1);
    history.replaceState(null, "", "/");
    if (code) {
      link.elements.code.value = code;
      link.submit();
    } else {
      link.remove();
    }
  }
  const confirmed = new URLSearchParams(location.search).has("done");
  if (confirmed) { // show the confirmation only once
    const url = new URL(location.href);
    url.searchParams.delete("done");
    history.replaceState(null, "", url);
  }

  const lang = document.documentElement.lang;
  const clockWith = (more) => new Intl.DateTimeFormat(navigator.languages.find((l) => l.startsWith(lang)) || lang, {
    year: "numeric", month: "2-digit", day: "2-digit", hour: "2-digit", minute: "2-digit", hourCycle: "h23", ...more,
  });
  const clock = clockWith({}), exactClock = clockWith({ second: "2-digit" });
  const localise = (root) => {
    for (const t of root.querySelectorAll("time[datetime]")) {
      const at = new Date(t.dateTime), fraction = t.dateTime.match(/\.\d+/)?.[0] ?? ""; // a Date has only milliseconds
      t.textContent = "exact" in t.dataset ? exactClock.format(at) + fraction : clock.format(at);
    }
  };
  localise(document);
  if (!live) return;

  let lost = 0, said = ""; // the number of requests in a row that have failed, and the text in the notice
  let unreachable = false; // the latest request got no response at all
  const say = (text, bad) => {
    if (said === text) return;
    said = text;
    notice.replaceChildren();
    if (!text) return;
    const p = document.createElement("p");
    p.className = "notice" + (bad ? " bad" : " held");
    p.innerText = text; // keeps the line breaks
    notice.append(p);
  };

  // addLink appends a link to the notice. With keepPage, it opens another tab.
  const addLink = (href, text, keepPage) => {
    const a = document.createElement("a");
    a.href = href;
    if (keepPage) a.target = "_blank";
    a.textContent = text;
    notice.firstChild.append(" ", a);
  };

  const responds = (node) => fetch(node + "/healthz", {
    mode: "no-cors", cache: "no-store", credentials: "omit", signal: AbortSignal.timeout(4000),
  }).then(() => true, () => false);

  // hasInput reports whether leaving the page may lose something. Another node accepts none of its forms.
  const hasInput = () => Boolean(live.querySelector("static" in live.dataset ? "form, textarea" : ".begun"));

  // elsewhere switches to the first other node that responds, or links to it if the page has input.
  const elsewhere = async () => {
    for (const node of others) {
      if (!await responds(node)) continue;
      const url = node + location.pathname + location.search;
      if (!hasInput()) location.assign(url);
      else if (said && !notice.querySelector("a")) addLink(url, body.dataset.elsewhere, true);
      return;
    }
  };
  const sayLost = () => say(hasInput() ? body.dataset.lostInput : body.dataset.lost);

  // A double click must not submit a form twice, and the browser's error page must not replace its input.
  document.addEventListener("submit", (e) => {
    if (e.target.method !== "post") return;
    if (unreachable) {
      e.preventDefault();
      if (!said) sayLost();
      notice.scrollIntoView();
      return;
    }
    if (e.target.dataset.sent) e.preventDefault();
    e.target.dataset.sent = "yes";
  });
  addEventListener("pageshow", () => document.querySelectorAll("[data-sent]").forEach((f) => delete f.dataset.sent));

  // A menu closes on a click elsewhere, and on Escape.
  const closeMenus = (keep) => {
    for (const menu of live.querySelectorAll(".menu[open]")) {
      if (menu.contains(keep)) continue;
      if (menu.contains(document.activeElement)) menu.querySelector("summary").focus();
      menu.open = false;
    }
  };
  document.addEventListener("click", (e) => closeMenus(e.target));
  document.addEventListener("keydown", (e) => e.key === "Escape" && closeMenus(null));

  // Put unsaved input back into its form, unless the node has merged it with the stored values.
  const draft = new URLSearchParams(live.dataset.draft);
  for (const field of live.querySelectorAll("form[method=post] :is(input:not([type=hidden]), select)")) {
    if (!draft.has(field.name) || field.form.elements["was:" + field.name]) continue;
    field.value = draft.get(field.name);
    field.form.classList.add("begun");
  }

  // Reloading the page with a new token must not submit its form and show the secret again.
  if (document.getElementById("secret")) history.replaceState(null, "", here);

  // A static page is not refreshed, so it checks separately whether its node is still there.
  const checkNode = async () => {
    if (!document.hidden) unreachable = !await responds("");
    lost = unreachable ? lost + 1 : 0;
    if (!lost) say("");
    if (lost > 1) sayLost();
    if (lost > 2) await elsewhere();
    setTimeout(checkNode, 3000);
  };
  if ("static" in live.dataset) {
    setTimeout(checkNode, 3000);
    return;
  }

  // An action is complete by the time it is confirmed. The page shows what follows from it, so the
  // confirmation goes before it can contradict that. On the overview it may be a warning, and stays.
  const confirmation = confirmed && location.pathname !== "/" && notice.querySelector(".notice:not(.bad)");
  if (confirmation) setTimeout(() => confirmation.remove(), 4000);

  // Do not update a form that the user has started to fill in.
  live.addEventListener("input", (e) => e.target.form?.classList.add("begun"));

  const busy = (e) => e.matches(".begun, :popover-open") || e.matches("form, summary") && e.contains(document.activeElement);

  // become patches the DOM node old to match now, leaving unchanged parts untouched.
  const become = (old, now) => {
    if (old.nodeType !== now.nodeType || old.nodeName !== now.nodeName || old.id !== now.id) {
      old.replaceWith(now);
      return;
    }
    if (old.nodeType !== Node.ELEMENT_NODE) {
      if (old.data !== now.data) old.data = now.data;
      return;
    }
    if (busy(old) || old.isEqualNode(now)) return;
    for (const { name } of [...old.attributes]) if (!now.hasAttribute(name) && name !== "open") old.removeAttribute(name);
    for (const { name, value } of now.attributes) if (name !== "open" && old.getAttribute(name) !== value) old.setAttribute(name, value);
    const known = new Map();
    for (const c of old.children) if (c.id) known.set(c.id, c);
    let place = old.firstChild;
    for (const c of [...now.childNodes]) {
      const same = c.id && known.get(c.id);
      if (same && same !== place) {
        old.insertBefore(same, place);
        place = same;
      }
      if (!place || place.id && place.id !== c.id && !same) {
        old.insertBefore(c, place);
        continue;
      }
      const next = place.nextSibling;
      become(place, c);
      place = next;
    }
    while (place) {
      const next = place.nextSibling;
      place.remove();
      place = next;
    }
  };

  let tag = "", timer = 0, due = 0, asking = false, outdated = false, eventIndex = "", eventAt = 0, stream = null;

  // lookIn schedules a refresh within ms milliseconds. It never postpones an earlier refresh, because
  // frequent events would then prevent any refresh.
  const lookIn = (ms) => {
    if (timer && due <= Date.now() + ms) return;
    clearTimeout(timer);
    due = Date.now() + ms;
    timer = setTimeout(look, ms);
  };

  const ended = () => {
    clearTimeout(timer);
    stream?.close();
    say(body.dataset.ended, true);
    addLink(here, body.dataset.sign, hasInput());
  };

  const look = async () => {
    clearTimeout(timer);
    timer = 0;
    outdated = asking; // the response on its way may predate the reason for this refresh
    if (document.hidden || asking) return;
    asking = true;
    let unavailable = "";
    const event = eventIndex && { "Brigade-Event": eventIndex }; // the node's cache may predate it
    eventIndex = "";
    try {
      const answer = await fetch(location.pathname + location.search, {
        headers: { "Brigade-Part": "live", Accept: "text/html", ...event, ...(tag && { "If-None-Match": tag }) }, cache: "no-store", signal: AbortSignal.timeout(20000),
      }).catch(() => null);
      unreachable = !answer;
      if (unreachable) throw new Error("no response");
      if (answer.status === 401) return ended();
      if (answer.status === 404 || answer.status === 403) return location.reload(); // the full page shows the error
      if (answer.headers.has("Brigade-State-Unavailable")) unavailable = (await answer.text()).trim();
      if (answer.status >= 500) throw new Error(answer.statusText);
      if (answer.ok) {
        tag = answer.headers.get("Etag") || "";
        const now = new DOMParser().parseFromString('<div id="live">' + await answer.text() + "</div>", "text/html").getElementById("live");
        localise(now);
        const open = live.querySelector(":popover-open")?.id;
        become(live, now);
        const question = open && document.getElementById(open); // moving an element closes its popover
        if (question && !question.matches(":popover-open")) question.showPopover();
      }
      if (lost) say("");
      live.hidden = false;
      lost = 0;
      if (!stream) follow();
    } catch {
      stream?.close();
      stream = null;
      lost++;
      // The content would show a halted cluster as working. It is only hidden, to keep unsaved input.
      if (unavailable) live.hidden = true;
      if (unavailable) say(unavailable);
      else if (lost > 1) sayLost();
      if (lost > 2 && !unavailable) await elsewhere();
    } finally {
      asking = false;
    }
    const lively = live.querySelector("[data-lively=true]");
    // The node may serve a page from before the latest event for 15 seconds.
    const mayPredateEvent = Date.now() - eventAt < 15000;
    lookIn(lost ? 3000 : outdated ? 0 : lively || mayPredateEvent ? 5000 : 20000);
  };

  // follow subscribes to events, each of which triggers a refresh. Browsers allow only a few
  // connections per host, so only visible pages subscribe.
  const follow = () => {
    stream = new EventSource("/page/events");
    const soon = () => {
      eventAt = Date.now();
      lookIn(1100);
    };
    // A stream begins with a reset. The page may predate it, because it was cached or took time to load.
    for (const name of ["job", "node", "leader", "reset"]) stream.addEventListener(name, soon);
    // A job's own pages show its changes at once, including those from before the stream began.
    const [, section, shown] = location.pathname.split("/");
    if (section === "jobs") {
      const now = ({ index }) => {
        eventIndex = String(index);
        lookIn(0);
      };
      stream.addEventListener("job", ({ data }) => {
        const change = JSON.parse(data);
        if (change.id === shown) now(change);
      });
      stream.addEventListener("reset", ({ data }) => {
        if (live.querySelector("[data-lively=true]")) now(JSON.parse(data));
      });
    }
    stream.onerror = () => {
      if (stream?.readyState === EventSource.CLOSED) stream = null;
      soon();
    };
  };
  document.addEventListener("visibilitychange", () => {
    if (document.hidden) {
      stream?.close();
      stream = null;
      clearTimeout(timer);
      timer = 0;
    } else {
      look();
    }
  });
  if (!document.hidden) {
    follow();
    lookIn(5000);
  }
})();
