// This script serves the steps of the job form. It remembers their input for the browser's Back and
// Reload buttons, and shows the progress of a plan. Nodes keep no drafts, so the input is kept in the
// tab's session storage. Secrets are there only as the node has sealed them.
(() => {
  const byId = (id) => document.getElementById(id);
  const draftOf = (page) => page.querySelector("#live form input[name=draft]");
  if (!draftOf(document)) return;
  const live = byId("live");
  const storageKey = (draft) => "draft " + draft;
  const maxDrafts = 10;

  // mayBeSecret errs on the safe side. The next page has the field anyway, in the form that the node chose.
  const mayBeSecret = (field) => {
    if (field.type === "password" || /:[^\s/]*@|[?&][^=&\s]*(sig|token|secret|password|header)/i.test(field.value)) return true;
    const isOfList = field.closest(".side")?.querySelector("[value='-list']:checked");
    return isOfList && /\?\S|^[ \t]+\S+=/m.test(field.value); // any query, and aria2's options
  };

  // input returns the names and values that the form would post, without typed secrets.
  const input = () => {
    const isDetails = Boolean(byId("advanced")); // Typed text in the other steps is YAML, or a remote's.
    const pairs = [];
    for (const field of draftOf(document).form.elements) {
      if (!field.name || ["submit", "file"].includes(field.type)) continue;
      if (["checkbox", "radio"].includes(field.type) && !field.checked) continue;
      if (field.type !== "hidden" && !isDetails) continue;
      const isTyped = field.defaultValue !== undefined && field.value !== field.defaultValue;
      pairs.push([field.name, isTyped && mayBeSecret(field) ? field.defaultValue : field.value]);
    }
    return pairs;
  };

  const remember = () => {
    const key = storageKey(draftOf(document).value), pairs = input();
    try {
      const keys = JSON.parse(sessionStorage.getItem("drafts") || "[]").filter((k) => k !== key).concat(key);
      while (keys.length > maxDrafts) sessionStorage.removeItem(keys.shift());
      sessionStorage.setItem("drafts", JSON.stringify(keys));
      // The first value stays if the list does not fit.
      sessionStorage.setItem(key, JSON.stringify(pairs.filter(([name]) => !["held_list", "list_text"].includes(name))));
      sessionStorage.setItem(key, JSON.stringify(pairs));
    } catch { /* the storage is full or turned off */ }
  };

  // step returns the value of the button "do" that shows this page again.
  const step = () => byId("plan-form") ? "check-plan" : byId("f-file") ? "yaml" : "form";

  // enter makes the current history entry stand for this step. That also turns it into a GET, so that
  // the browser does not ask to submit a form again.
  const enter = () => {
    history.replaceState({ draft: draftOf(document).value, step: step() }, "");
    if (byId("plan-progress")) poll();
  };

  // show replaces the page with another step without adding to the history, and reports whether it did.
  const show = async (pairs, action) => {
    const body = new FormData();
    for (const [name, value] of pairs) body.append(name, value);
    body.append("do", action);
    live.inert = true;
    try {
      const answer = await fetch(location.href, { method: "POST", body, headers: { Accept: "text/html" }, signal: AbortSignal.timeout(60000) });
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      byId("notice").replaceChildren(...page.getElementById("notice").childNodes);
      if (!draftOf(page)) return false;
      live.replaceChildren(...page.getElementById("live").childNodes);
      document.title = page.title;
      remember();
      enter();
      return true;
    } catch {
      return false;
    } finally {
      live.inert = false;
      live.querySelector("[autofocus]")?.focus();
    }
  };

  // poll shows the progress of a plan, which also keeps the plan alive, and then its result.
  const poll = async () => {
    const progress = byId("plan-progress");
    if (!progress) return;
    try {
      const answer = await fetch("/plans/" + encodeURIComponent(progress.dataset.plan), {
        headers: { "Brigade-Part": "live", Accept: "text/html" }, cache: "no-store", signal: AbortSignal.timeout(20000),
      });
      const now = new DOMParser().parseFromString(await answer.text(), "text/html").getElementById("plan-progress");
      const hasEnded = now ? "done" in now.dataset : [401, 403, 404].includes(answer.status);
      if (hasEnded) {
        const isLeaving = draftOf(document).form.dataset.sent;
        if (!isLeaving && !await show(input(), "check-plan")) byId("check-plan").click(); // the full page explains it
        return;
      }
      if (now) progress.replaceWith(now);
    } catch { /* try again */ }
    setTimeout(poll, 500);
  };

  // restore shows the step of the current history entry with the latest input, if there is any.
  const restore = () => {
    let pairs = null;
    try {
      pairs = history.state?.draft && JSON.parse(sessionStorage.getItem(storageKey(history.state.draft)));
    } catch { /* the storage is turned off */ }
    if (pairs) show(pairs, history.state.step);
    return Boolean(pairs);
  };

  live.addEventListener("input", ({ target }) => {
    if (target.type === "file") {
      target.setCustomValidity(target.files[0]?.size > Number(target.dataset.maxSize) ? target.dataset.tooLarge : "");
      target.reportValidity();
    }
    if (target.id === "f-source.remote" && byId("f-list_file")?.validity.customError) {
      byId("f-list_file").value = ""; // A hidden field must not keep the form from being submitted.
      byId("f-list_file").setCustomValidity("");
    }
    remember();
  });
  addEventListener("pageshow", (e) => e.persisted && restore());

  // An untouched form is not remembered, so that a reload shows the job's current configuration.
  const wasPosted = draftOf(document).form.elements.posted !== undefined;
  if (wasPosted || !restore()) {
    if (wasPosted) remember();
    enter();
  }
})();
