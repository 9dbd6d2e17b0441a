// Conveniences: the pages are complete without them.
(function () {
  "use strict";
  document.documentElement.classList.add("scripted");
  const parse = (text) => new DOMParser().parseFromString(text, "text/html");

  // The list and its address follow the search form.
  const search = document.querySelector("form[role=search]");
  if (search) {
    let waiting = 0, asked = 0;
    const address = () => {
      const query = new URLSearchParams(new FormData(search));
      for (const [key, value] of [...query]) if (!value) query.delete(key);
      return search.getAttribute("action") + (query.size ? "?" + query : "");
    };
    const show = async (url, keep) => {
      const mine = ++asked;
      const answer = await fetch(url);
      if (mine !== asked || !answer.ok) return; // a later request was sent meanwhile
      const found = parse(await answer.text()).getElementById("found");
      if (mine !== asked || !found) return;
      const chosen = new Set(keep ? Array.from(document.querySelectorAll(".pick input:checked"), (box) => box.value) : []);
      const focus = keep && document.activeElement && document.activeElement.getAttribute("href");
      document.getElementById("found").replaceWith(found);
      for (const box of document.querySelectorAll(".pick input")) box.checked = chosen.has(box.value);
      if (focus) found.querySelector("[href=" + CSS.escape(focus) + "]")?.focus();
      pick();
    };
    const soon = (delay) => {
      clearTimeout(waiting);
      waiting = setTimeout(() => { history.replaceState(null, "", address()); show(address()); }, delay);
    };
    search.addEventListener("input", (event) => soon(event.target.type === "search" ? 200 : 0));
    search.addEventListener("submit", (event) => { event.preventDefault(); soon(0); });
    // Update runs, searches and nights in progress.
    setInterval(() => { if (!document.hidden && document.querySelector("#found .on")) show(location.href, true); }, 5000);
  }

  // Exactly two runs can be compared.
  function pick() {
    const boxes = document.querySelectorAll(".pick input"), button = document.querySelector(".compare");
    if (!button) return;
    const chosen = Array.from(boxes).filter((box) => box.checked).length;
    button.disabled = chosen !== 2;
    for (const box of boxes) box.disabled = chosen >= 2 && !box.checked;
  }
  document.addEventListener("change", (event) => { if (event.target.closest(".pick")) pick(); });
  window.addEventListener("pageshow", pick);
  pick();

  // A run in progress is updated each second.
  const live = document.getElementById("live");
  if (live) {
    const next = async () => {
      try {
        const answer = document.hidden ? null : await fetch(live.dataset.from);
        if (answer && answer.ok) {
          const doing = live.querySelector("[role=status]")?.textContent;
          live.replaceChildren(...parse(await answer.text()).body.childNodes);
          const status = live.querySelector("[role=status]");
          if (status && status.textContent === doing) status.removeAttribute("role"); // screen readers need not repeat it
          if (live.querySelector("[data-over]")) return;
        }
      } catch { /* the server is not reachable: retry */ }
      setTimeout(next, 1000);
    };
    setTimeout(next, 1000);
  }

  // Load the part of the file that has the line of a link such as "#L123".
  const line = /^#L(\d+)$/.exec(location.hash);
  if (line && document.querySelector("ol.text") && !document.getElementById("L" + line[1])) {
    location.replace("?line=" + line[1] + location.hash);
  }

  for (const code of document.querySelectorAll("code.copy")) {
    if (!navigator.clipboard) break;
    const button = document.createElement("button");
    button.type = "button";
    button.className = "copied";
    button.textContent = "Copy";
    button.addEventListener("click", async () => {
      await navigator.clipboard.writeText(code.textContent);
      button.textContent = "Copied";
    });
    code.after(button);
  }
})();
