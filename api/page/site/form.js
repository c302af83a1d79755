// While a plan is being made, this script shows its progress, which also keeps the plan alive. When the
// plan has ended, it presses the button that shows the result.
(() => {
  let progress = document.getElementById("plan-progress");
  const button = document.getElementById("check-plan");
  if (!progress || !button) return;
  const poll = async () => {
    try {
      const answer = await fetch("/plans/" + encodeURIComponent(progress.dataset.plan), {
        headers: { "Brigade-Part": "live", Accept: "text/html" }, cache: "no-store", signal: AbortSignal.timeout(20000),
      });
      if ([401, 403, 404].includes(answer.status)) return button.click(); // the full page explains it
      if (answer.ok) {
        const now = new DOMParser().parseFromString(await answer.text(), "text/html").getElementById("plan-progress");
        if ("done" in now.dataset) return button.click();
        progress.replaceWith(now);
        progress = now;
      }
    } catch { /* try again */ }
    setTimeout(poll, 500);
  };
  poll();
})();
