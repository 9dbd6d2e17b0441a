"use strict";
// The lines of the nodes' logs in the visible or selected part of the run.

const logRows = 25;

class LogList {
  constructor(section, scene) {
    this.scene = scene;
    this.form = section.querySelector("form");
    this.status = section.querySelector(".logged");
    this.body = section.querySelector("tbody");
    this.more = section.querySelector(".more");
    const logs = scene.logs || [];
    this.lines = logs.flatMap((log) => (log.times || []).map((at, i) => ({ log, at, timed: log.timed[i], number: log.numbers[i], text: log.texts[i] }))).sort((a, b) => !!a.log.untimed - !!b.log.untimed || a.at - b.at);
    for (const node of new Set(logs.map((log) => log.node))) this.form.elements.node.append(new Option(node));
    for (const log of logs) {
      section.querySelector(".files").append(" ", this.link(log.node + (log.trace ? "\u00a0trace" : "\u00a0log"), log.file), log.untimed ? " (no timestamps)" : "", log.missing ? " (" + log.missing + ")" : "");
    }
    this.form.addEventListener("input", () => this.find());
    this.form.addEventListener("submit", (event) => event.preventDefault());
    this.more.addEventListener("click", () => this.fill(4 * logRows));
    this.earlier = section.querySelector(".earlier");
    this.earlier.addEventListener("click", () => this.open(this.start - 4 * logRows, this.body.rows.length + Math.min(this.start, 4 * logRows)));
    if (logs.length === 0) section.remove();
  }

  link(textContent, href) { return Object.assign(document.createElement("a"), { textContent, href }); }

  show(range) {
    if (String(range) === String(this.range)) return;
    this.range = range;
    this.find();
  }

  // find selects the lines. Those from before and after the clients' time belong to the ends of the axis.
  find() {
    const { node, text } = this.form.elements, words = text.value.trim().toLowerCase();
    const from = this.range[0] <= this.scene.begin ? -Infinity : this.range[0], to = this.range[1] >= this.scene.end ? Infinity : this.range[1];
    this.found = this.lines.filter((l) => (l.log.untimed || l.at >= from && l.at <= to) && (!node.value || l.log.node === node.value) && l.text.toLowerCase().includes(words));
    this.status.textContent = clock(this.range[0]) + " to " + clock(this.range[1]) + ": " + plural(this.found.length, "line") + ".";
    const { violation } = this.scene, at = violation >= from && violation <= to ? this.found.findLastIndex((l) => !l.log.untimed && l.at <= violation) : 0;
    this.open(at + 5 - logRows, logRows); // at the violation
  }

  // open lists rows from a line on.
  open(start, rows) {
    this.start = Math.max(0, start);
    this.earlier.hidden = this.start === 0;
    this.earlier.textContent = "Show earlier (" + plural(this.start, "line") + " before)";
    this.body.replaceChildren();
    this.fill(rows);
  }

  // fill adds rows, and also the rest if that is short.
  fill(rows) {
    const first = this.start + this.body.rows.length, rest = this.found.length - first - rows;
    this.more.hidden = rest <= 5;
    this.more.textContent = "Show more (" + plural(rest, "line") + " left)";
    for (const { log, at, timed, number, text } of this.found.slice(first, this.more.hidden ? undefined : first + rows)) {
      const row = this.body.insertRow(), cell = (className) => Object.assign(row.insertCell(), { className });
      cell("n").append(...(timed ? [clock(at), wallBeside(this.scene, at)] : ["–"]));
      cell("n").append(Object.assign(this.link(log.node + (number ? ":" + number : ""), log.file + "#L" + number), { tabIndex: -1 }));
      cell("mono").append(log.trace ? "trace: " : "", text);
    }
  }
}
