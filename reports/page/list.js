"use strict";
// The list of the operations in the visible or selected part of the run.

const maxRows = 12;

class OperationList {
  constructor(section, timeline) {
    this.timeline = timeline;
    this.operations = timeline.operations;
    this.form = section.querySelector("form");
    this.status = section.querySelector(".found");
    this.body = section.querySelector("tbody");
    this.more = section.querySelectorAll("[data-page]");
    const { texts } = this.operations, names = new Set(texts.operations.map(([name]) => name));
    this.options("node", texts.nodes.map((node, i) => [i, node]).sort((a, b) => (a[1] < b[1] ? -1 : 1)));
    this.options("name", [...names].sort().map((name) => [name, name]));
    this.form.addEventListener("input", () => this.find());
    this.form.addEventListener("reset", () => setTimeout(() => this.find()));
    this.form.addEventListener("submit", (event) => event.preventDefault());
    for (const button of this.more) button.addEventListener("click", () => { this.first = Math.max(0, this.first + Number(button.dataset.page) * maxRows); this.fill(); });
  }

  options(field, list) {
    for (const [value, text] of list) this.form.elements[field].append(new Option(text || "–", value));
  }

  // show lists the operations of a time.
  show(range, selected) {
    if (this.range && range[0] === this.range[0] && range[1] === this.range[1]) return;
    this.range = range;
    this.selected = selected;
    this.find();
  }

  // filter returns the form's filters as a function of an operation.
  filter() {
    const { operations } = this, value = (field) => this.form.elements[field].value.trim(), tests = [];
    const [key, process, node, outcome, name] = ["key", "process", "node", "outcome", "name"].map(value);
    if (key) {
      const keys = operations.texts.keys.indexOf(key);
      tests.push((i) => operations.keys[i] === keys);
    }
    if (process) tests.push((i) => operations.processes[i] === Number(process));
    if (node) tests.push((i) => operations.nodes[i] === Number(node));
    if (outcome === "3") tests.push((i) => operations.kinds[i] === 3);
    else if (outcome) tests.push((i) => operations.outcomes[i] === Number(outcome));
    if (name) {
      const named = operations.texts.operations.map(([n]) => n === name);
      tests.push((i) => named[operations.descriptions[i]]);
    }
    return (i) => tests.every((test) => test(i));
  }

  find() {
    const { operations, range } = this, matches = this.filter(), found = [];
    const last = firstFrom(operations.calls, range[1] + 1e-6);
    for (let i = firstFrom(operations.calls, range[0]); i < last; i++) if (matches(i)) found.push(i);
    if (this.form.elements.order.value === "slowest") {
      const wait = (i) => (operations.waits[i] < 0 ? Infinity : operations.waits[i]);
      found.sort((a, b) => wait(b) - wait(a) || a - b);
    }
    this.found = found;
    const { violation } = this.timeline.scene, at = this.form.elements.order.value || violation === undefined || violation > range[1] ? 0 : found.findLastIndex((i) => operations.calls[i] <= violation);
    const proof = found.findLastIndex((i, place) => place <= at && operations.kinds[i] === 3);
    this.first = found.length <= maxRows ? 0 : Math.max(0, (proof < 0 ? at : proof) - maxRows + 3); // the list opens at the violation
    this.fill();
  }

  fill() {
    const { found, first, range } = this, last = Math.min(first + maxRows, found.length), apart = (range[1] - range[0]) / 1000;
    const counted = this.operations.cells.between(...range);
    this.status.textContent = (this.selected ? "Selected: " : "Visible: ") + clock(range[0], apart) + " to " + clock(range[1], apart) + ". " +
      (found.length ? count(first + 1) + " to " + count(last) + " of " : "") + count(found.length) + (found.length === 1 ? " matching operation." : " matching operations.") +
      (counted ? " About " + count(counted) + " more " + (counted === 1 ? "is" : "are") + " not in this page: see history.jsonl." : "");
    this.body.replaceChildren(...found.slice(first, last).map((i) => this.row(i)));
    for (const button of this.more) button.disabled = Number(button.dataset.page) < 0 ? first === 0 : last === found.length;
  }

  row(i) {
    const { operations } = this, row = document.createElement("tr"), [what, error] = operations.describe(i);
    const cell = (text, kind = "") => {
      const td = row.insertCell();
      td.className = kind;
      td.textContent = text;
      return td;
    };
    const show = document.createElement("button");
    show.type = "button";
    show.textContent = clock(operations.calls[i], 1);
    show.title = "Show the operation on the time axis";
    show.addEventListener("click", () => this.timeline.mark(i));
    cell("", "n").append(show, wallBeside(this.timeline.scene, operations.calls[i]));
    cell(operations.took(i), "n");
    cell(operations.processes[i], "n");
    cell(operations.node(i));
    cell(operations.key(i), "mono");
    cell(what, "mono");
    cell(outcomeNames[operations.outcomes[i]] + (error ? ": " + error : "") + (operations.kinds[i] === 3 ? " (part of the proof)" : ""));
    if (operations.kinds[i] === 3) row.className = "core";
    return row;
  }
}

// wallBeside returns the wall clock for a cell with a time.
function wallBeside(scene, time) {
  return scene.zero ? Object.assign(document.createElement("small"), { className: "wall", textContent: " " + wall(scene, time) + " UTC" }) : "";
}
