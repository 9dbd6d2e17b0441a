"use strict";
// The time axis in the page: zoom, pan, selection and keys, by mouse, finger and keyboard.

class Timeline {
  constructor(figure, scene, operations) {
    this.scene = scene;
    scene.violation = (scene.incidents || []).find((m) => m.violates)?.at;
    this.operations = operations;
    this.box = figure.querySelector(".axis");
    this.canvas = this.box.querySelector("canvas");
    this.status = figure.querySelector(".shown");
    this.legend = figure.querySelector(".legend");
    this.tip = document.createElement("div");
    this.tip.className = "tip";
    this.tip.hidden = true;
    document.body.append(this.tip);
    const margin = (scene.end - scene.begin) / 150; // so that signs at the ends are whole
    this.whole = [scene.begin - margin, scene.end + margin];
    this.view = this.whole.slice();
    this.selected = null;
    this.marked = -1;
    this.picture = new Picture(this.canvas, scene, operations);
    this.list = new OperationList(figure.querySelector(".operations"), this);
    this.logs = new LogList(figure.querySelector(".logs"), scene);
    this.address = figure.querySelector(".address");
    this.buttons(figure.querySelector(".toolbar"));
    this.box.addEventListener("keydown", (event) => this.key(event));
    new Pointers(this);
    new ResizeObserver(() => { if (this.box.clientWidth !== this.width) this.fit(); }).observe(this.box);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.fit());
    window.addEventListener("hashchange", () => this.follow());
    const addressed = this.follow();
    this.fit();
    if (addressed) this.box.scrollIntoView({ block: "center" });
  }

  // follow shows the part of the run that the page's address names in seconds, #t=12.5,13, with &s=… for a selection.
  follow() {
    const range = (name) => {
      const ends = (new URLSearchParams(location.hash.slice(1)).get(name) || "").split(",").map((s) => parseFloat(s) * 1e6);
      return ends.length === 2 && ends.every(Number.isFinite) && ends[0] < ends[1] ? ends : null;
    };
    if (!range("t")) return false;
    this.selected = range("s");
    this.show(...range("t"));
    this.box.scrollIntoView({ block: "center" });
    return true;
  }

  // publish writes the visible part to the page's address, and its wall clock below the axis.
  publish(whole, [from, to]) {
    const seconds = (range) => range.map((time) => Math.round(time) / 1e6).join(","), { scene } = this;
    const hash = whole && !this.selected ? "#timeline" : "#t=" + seconds(this.view) + (this.selected ? "&s=" + seconds(this.selected) : "");
    const link = this.address.querySelector("a");
    if (hash !== link.getAttribute("href")) {
      link.setAttribute("href", hash);
      try { history.replaceState(null, "", hash); } catch { /* some sandboxes forbid it: the link remains */ }
    }
    if (scene.zero) this.address.querySelector("span").textContent = wall(scene, from) + " to " + wall(scene, to) + " UTC; for Grafana: from=" + epoch(scene, from) + "&to=" + epoch(scene, to);
  }

  fit() {
    this.width = this.box.clientWidth;
    this.picture.fit();
    this.picture.legend(this.legend);
    this.draw();
    this.settle();
  }

  draw() { this.picture.draw(this.view[0], this.view[1], this.selected, this.marked); }

  // change schedules a new picture for the browser's next frame, and the status and the list that belong
  // to it for when nothing has moved for a while.
  change() {
    if (!this.asked) {
      this.asked = requestAnimationFrame(() => {
        this.asked = 0;
        this.draw();
      });
    }
    clearTimeout(this.resting);
    this.resting = setTimeout(() => this.settle(), 120);
  }

  settle() {
    const [from, to] = this.shown(), apart = (to - from) / 1000, { cells } = this.operations;
    const counted = cells.between(from, to), alone = this.picture.drawn;
    this.status.textContent = clock(from, apart) + " to " + clock(to, apart) + ": " + (alone + counted === 0 ? "no operations." : plural(alone + counted, "operation") + ", " +
      (counted === 0 ? "each drawn individually." : count(alone) + " drawn individually. The others are shown as density. Operations of proofs, near violations and faults, failures and outliers are drawn first."));
    const whole = this.view[0] <= this.whole[0] && this.view[1] >= this.whole[1];
    for (const b of this.needZoom) b.disabled = whole;
    this.toSelection.disabled = !this.selected;
    this.list.show(this.selected || [from, to], Boolean(this.selected));
    this.logs.show(this.selected || [from, to]);
    this.publish(whole, this.selected || [from, to]);
  }

  // shown returns the visible part of the run.
  shown() { return [Math.max(this.view[0], this.scene.begin), Math.min(this.view[1], this.scene.end)]; }

  // show moves to a part of the run, within its limits.
  show(from, to) {
    const [begin, end] = this.whole, length = Math.min(Math.max(to - from, 20), end - begin); // µs
    from = Math.min(Math.max((from + to - length) / 2, begin), end - length);
    this.view = [from, from + length];
    this.change();
  }

  // pivot returns the time that keys and buttons zoom around: the violation that was asked for, while it is visible.
  pivot() {
    const [from, to] = this.view, at = this.marked >= 0 ? this.operations.calls[this.marked] : this.picture.first?.at;
    return at >= from && at <= to ? at : (from + to) / 2;
  }

  // zoom multiplies the length of the visible time, and keeps one time in its place.
  zoom(times, at = this.pivot()) {
    const [from, to] = this.view, length = Math.min(Math.max((to - from) * times, 20), this.whole[1] - this.whole[0]);
    const start = at - (at - from) * length / (to - from);
    this.show(start, start + length);
  }

  pan(by) {
    by = Math.min(Math.max(by, this.whole[0] - this.view[0]), this.whole[1] - this.view[1]);
    this.show(this.view[0] + by, this.view[1] + by);
  }

  select(range) {
    this.selected = range;
    this.change();
  }

  zoomToSelection() {
    if (!this.selected) return;
    const [from, to] = this.selected;
    this.selected = null;
    this.show(from, to);
  }

  // mark rings an operation, and moves there if it is not visible or among too many.
  mark(i) {
    const at = this.operations.calls[i], wait = Math.max(this.operations.waits[i], 1000);
    this.marked = i;
    if (at < this.view[0] || at > this.view[1] || this.view[1] - this.view[0] > 200 * wait) this.show(at - 20 * wait, at + 20 * wait);
    this.change();
    this.box.scrollIntoView({ block: "nearest" });
  }

  key(event) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const quarter = (this.view[1] - this.view[0]) / 4;
    const act = {
      ArrowLeft: () => this.pan(-quarter), ArrowRight: () => this.pan(quarter),
      "+": () => this.zoom(0.5), "=": () => this.zoom(0.5), "-": () => this.zoom(2), "−": () => this.zoom(2),
      Home: () => this.show(...this.whole), Enter: () => this.zoomToSelection(),
      Escape: () => { if (this.selected || this.marked >= 0) { this.marked = -1; this.select(null); } else this.show(...this.whole); },
      v: () => this.violation(),
    }[event.key];
    if (!act) return;
    event.preventDefault();
    this.tip.hidden = true;
    act();
  }

  // violation moves to the next violation with its proof, and after the last one to the first.
  violation() {
    const incidents = this.scene.incidents.filter((m) => m.violates);
    if (incidents.length === 0) return;
    this.next = ((this.next ?? -1) + 1) % incidents.length;
    this.marked = -1;
    this.selected = null;
    this.picture.first = incidents[this.next];
    const { at } = incidents[this.next], { calls, kinds } = this.operations;
    let from = at, to = at;
    for (let i = firstFrom(calls, at - 2e6); i < calls.length && calls[i] < at + 1e5; i++) {
      if (kinds[i] === 3) { from = Math.min(from, calls[i]); to = Math.max(to, calls[i]); }
    }
    const margin = from === to ? 5e5 : Math.max((to - from) * 0.3, 2e4); // a violation of the protocol has no operations: show its surroundings
    this.show(from - margin, to + margin);
  }

  buttons(toolbar) {
    const by = (name) => toolbar.querySelector("[data-does=" + name + "]");
    const acts = {
      whole: () => this.show(...this.whole), closer: () => this.zoom(0.5), further: () => this.zoom(2),
      earlier: () => this.pan((this.view[0] - this.view[1]) / 2), later: () => this.pan((this.view[1] - this.view[0]) / 2),
      selection: () => this.zoomToSelection(), violation: () => this.violation(),
    };
    for (const [name, act] of Object.entries(acts)) by(name)?.addEventListener("click", act);
    toolbar.addEventListener("keydown", (event) => { if (event.key !== "Enter") this.key(event); });
    this.needZoom = ["whole", "further", "earlier", "later"].map(by);
    this.toSelection = by("selection");
  }
}

// Pointers turns events of mouse and fingers into zoom, pan and selection.
class Pointers {
  constructor(timeline) {
    this.timeline = timeline;
    this.picture = timeline.picture;
    this.down = new Map(); // by pointer, where it is
    this.meant = false; // the wheel is for the picture, not for the page that slid below it
    const { box } = timeline, on = (name, act, options) => box.addEventListener(name, act, options);
    on("pointerdown", (event) => this.begin(event));
    on("pointermove", (event) => this.move(event));
    on("pointerup", (event) => this.end(event));
    on("pointercancel", (event) => this.end(event));
    on("pointerleave", (event) => { if (event.pointerType === "mouse") timeline.tip.hidden = true; });
    on("dblclick", (event) => timeline.zoom(0.25, this.time(event)));
    on("wheel", (event) => this.wheel(event), { passive: false });
    window.addEventListener("scroll", () => { this.meant = false; }, { passive: true });
  }

  place(event) {
    const box = this.timeline.canvas.getBoundingClientRect();
    return [event.clientX - box.left, event.clientY - box.top];
  }

  time(event) {
    const { picture } = this;
    return picture.time(Math.min(Math.max(this.place(event)[0], picture.left), picture.right));
  }

  begin(event) {
    if (event.button !== 0 || this.place(event)[0] < this.picture.left - 4) return;
    this.timeline.box.setPointerCapture(event.pointerId);
    this.timeline.tip.hidden = true;
    this.down.set(event.pointerId, this.place(event));
    this.pans = event.shiftKey || event.pointerType !== "mouse";
    this.start = this.time(event);
    this.view = this.timeline.view.slice();
    this.from = [...this.down.values()].map(([x]) => x);
  }

  move(event) {
    const { timeline, picture } = this;
    if (event.movementX || event.movementY) this.meant = true;
    if (!this.down.has(event.pointerId)) return this.hover(event);
    timeline.tip.hidden = true;
    this.down.set(event.pointerId, this.place(event));
    const now = [...this.down.values()].map(([x]) => x), [from, to] = this.view, each = (to - from) / (picture.right - picture.left);
    if (now.length > 1) { // two fingers: what was below each stays there
      const times = this.from.map((x) => from + (x - picture.left) * each);
      const scale = (times[1] - times[0]) / (now[1] - now[0] || 1);
      if (scale > 0) timeline.show(times[0] - (now[0] - picture.left) * scale, times[0] + (picture.right - now[0]) * scale);
    } else if (this.pans) {
      const [begin, end] = timeline.whole, by = Math.min(Math.max((this.from[0] - now[0]) * each, begin - from), end - to);
      timeline.show(from + by, to + by);
    } else {
      const at = this.time(event);
      if (Math.abs(now[0] - this.from[0]) > 3) timeline.select([Math.min(at, this.start), Math.max(at, this.start)]);
    }
  }

  end(event) {
    if (!this.down.delete(event.pointerId)) return;
    const moved = Math.abs(this.place(event)[0] - this.from[0]) > 3;
    if (event.type === "pointerup" && !moved && !this.pans) {
      this.timeline.marked = this.nearest(event);
      this.timeline.select(null);
    }
    if (event.pointerType !== "mouse" && !moved) this.hover(event);
    this.view = this.timeline.view.slice();
    this.from = [...this.down.values()].map(([x]) => x);
  }

  // wheel zooms, and pans sideways. It scrolls the page where the picture cannot follow, or where the
  // picture came below the pointer by scrolling.
  wheel(event) {
    const { timeline } = this, [from, to] = timeline.view, whole = from <= timeline.whole[0] && to >= timeline.whole[1];
    const sideways = event.shiftKey ? event.deltaX || event.deltaY : Math.abs(event.deltaX) > Math.abs(event.deltaY) ? event.deltaX : 0;
    const meant = this.meant || event.ctrlKey || document.activeElement === timeline.box;
    if (!meant || whole && (sideways || event.deltaY > 0) && !event.ctrlKey) return;
    event.preventDefault();
    timeline.tip.hidden = true;
    const lines = event.deltaMode === 1 ? 30 : 1;
    if (sideways) timeline.pan(sideways * lines * (to - from) / 1000);
    else timeline.zoom(Math.exp(Math.min(Math.max(event.deltaY * lines, -300), 300) * (event.ctrlKey ? 0.01 : 0.002)), this.time(event));
  }

  // nearest returns the operation whose sign is below the pointer, or -1.
  nearest(event) {
    const { picture } = this, { calls, heights, kinds } = this.timeline.operations, [x, y] = this.place(event);
    let nearest = -1, best = 81;
    for (let i = firstFrom(calls, picture.time(x - 9)), last = picture.time(x + 9); i < calls.length && calls[i] <= last; i++) {
      const across = picture.x(calls[i]) - x, up = heights[i] - y, distance = across * across + up * up - (kinds[i] === 3 ? 30 : 0);
      if (distance < best) { best = distance; nearest = i; }
    }
    return nearest;
  }

  hover(event) {
    const { tip } = this.timeline, text = this.describe(event);
    tip.hidden = !text;
    if (!text) return;
    tip.textContent = text;
    tip.style.left = Math.max(4, Math.min(event.clientX + 14, window.innerWidth - tip.offsetWidth - 8)) + "px";
    tip.style.top = Math.max(4, Math.min(event.clientY + 14, window.innerHeight - tip.offsetHeight - 8)) + "px";
  }

  // describe returns the details of what is below the pointer.
  describe(event) {
    const [x, y] = this.place(event), { picture } = this, { scene, operations } = this.timeline, at = picture.time(x), near = picture.time(x + 4) - at;
    if (x < picture.left - 4 || x > picture.right + 4) return "";
    const { latency, rate, lanes, clocks } = scene;
    if (y < 18) return scene.incidents.filter((m) => Math.abs(m.at - at) < near).map((m) => m.text).join("\n");
    if (y < scene.top) {
      return scene.faults.filter((f) => Math.abs(y - f.y - 8) < 10 && at >= f.inject - near && at <= f.over + near).map((f) => f.text).join("\n");
    }
    if (y < latency.bottom + 8) {
      const i = this.nearest(event);
      return i >= 0 ? operations.tip(i) : describeCells(operations.cells, at, (y - latency.top) / (latency.bottom - latency.top));
    }
    if (y > rate.top && y < rate.bottom) return describeRate(picture.rated, scene, at);
    if (clocks && y > clocks.top && y < clocks.bottom) {
      return clocks.lines.map(({ node, points }) => [node, points.findLast((p) => p[0] <= at)]).filter(([, point]) => point).map(([node, [, offset]]) => node + ": " + (offset < 0 ? "−" : "+") + span(Math.abs(offset))).join("\n");
    }
    const lane = Math.floor((y - lanes.top) / lanes.height);
    if (!(lane in lanes.nodes)) return "";
    const signs = lanes.signs.filter((s) => s.lane === lane && Math.abs(s.at - at) < 2 * near).map((s) => clock(s.at) + ": " + s.text);
    const stay = lanes.stays.findLast((s) => s.lane === lane && s.from <= at && s.to >= at);
    return [...signs, ...(stay ? [lanes.nodes[lane] + ": " + stay.text + "\n" + clock(stay.from) + " to " + clock(stay.to)] : [])].join("\n");
  }
}

function describeCells(cells, time, height) {
  if (cells.total === 0) return "";
  const numbers = cells.at(time, height), from = cells.begin + Math.floor((time - cells.begin) / cells.width) * cells.width;
  const counts = [1, 0, 2].filter((kind) => numbers[kind] > 0).map((kind) => count(numbers[kind]) + " " + outcomeNames[kind]);
  return counts.length ? counts.join(", ") + "\nstarted from " + clock(from) + " to " + clock(from + cells.width) + ", shown as density" : "";
}

function describeRate({ parts, width }, { begin, end }, time) {
  const i = Math.floor((time - begin) / width), from = begin + i * width;
  if (!(i in parts[0])) return "";
  return clock(from) + " to " + clock(Math.min(from + width, end)) + "\n" + [1, 0, 2].map((kind) => count(parts[kind][i]) + " " + outcomeNames[kind]).join(", ");
}
