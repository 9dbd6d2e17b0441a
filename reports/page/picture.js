"use strict";
// The time axis of any part of the run, on a canvas.

const states = ["follow", "seek", "silent", "paused", "down", "lead", "rival"]; // those drawn on top last
const stateNames = ["not leading", "no leader known", "no answer", "paused", "down", "leader", "one of two leaders of a term"];

class Picture {
  constructor(canvas, scene, operations) {
    this.canvas = canvas;
    this.scene = scene;
    this.operations = operations;
    this.pixels = new Pixels(scene.latency, operations);
    this.lanes = scene.lanes.nodes.map(() => states.map(() => []));
    for (const stay of scene.lanes.stays) this.lanes[stay.lane][states.indexOf(stay.state)].push(stay);
    this.rates = new Map(); // by width of a part
    this.widths = new Map(); // of texts
  }

  // fit takes size and colours from the page.
  fit() {
    const style = getComputedStyle(this.canvas), width = this.canvas.parentElement.clientWidth;
    this.ratio = Math.min(2, Math.max(1, window.devicePixelRatio || 1));
    this.left = width < 600 ? 58 : 78;
    this.right = width - (width < 600 ? 6 : 14);
    this.canvas.style.width = width + "px";
    this.canvas.style.height = this.scene.height + "px";
    this.canvas.width = Math.round(width * this.ratio);
    this.canvas.height = Math.round(this.scene.height * this.ratio);
    this.context = this.canvas.getContext("2d", { alpha: false });
    this.colours = {};
    for (const name of ["ink", "soft", "paper", "panel", "line", "grid", "bad", "warn", "ok", "fail", "info", "band", "lead", "follow"]) {
      this.colours[name] = style.getPropertyValue("--" + name).trim();
    }
    const context = this.context;
    const parts = (name) => {
      context.fillStyle = this.colours[name];
      return [1, 3, 5].map((i) => parseInt(context.fillStyle.slice(i, i + 2), 16));
    };
    this.pixels.fit(this.right - this.left, this.ratio, ["fail", "ok", "info", "bad", "paper", "ink"].map(parts));
    this.patterns = { silent: this.pattern("bad", [[0, 6, 6, 0]]), paused: this.pattern("warn", [[2, 0, 2, 6]]), down: this.pattern("bad", [[0, 6, 6, 0], [0, 0, 6, 6]]), seek: this.pattern("warn", [[2, 3, 4, 3]]) };
    this.font = "11.5px system-ui, -apple-system, 'Segoe UI', sans-serif";
    this.widths.clear();
  }

  // legend explains the signs that this run has.
  legend(list) {
    const { colours, operations, scene } = this, { signs } = scene.lanes;
    const has = (kind) => operations.kinds.includes(kind) || kind < 3 && operations.cells.of[kind].places.length > 0;
    const box = (fill) => (c) => { c.fillStyle = fill; c.fillRect(-11, -6, 22, 12); };
    const mark = (colour, draw) => (c) => { c.strokeStyle = c.fillStyle = colour; draw(c); };
    const entries = [
      [has(1), "ok", mark(colours.ok, (c) => disc(c, 2.8))], [has(0), "fail: did not take effect", mark(colours.fail, (c) => c.strokeRect(-2.5, -2.5, 5, 5))],
      [has(2), "indeterminate: may have taken effect", mark(colours.info, cross)], [has(3), "part of the proof", mark(colours.bad, (c) => diamond(c, colours.paper))],
      [scene.faults.some((f) => f.landed >= 0), "active fault (full line: took effect, broken line: healed)", box(colours.band)],
      ...states.map((state, i) => [this.lanes.some((stays) => stays[i].length > 0), stateNames[i], box(this.fill(state))]).reverse(),
      [signs.some((s) => s.ended), "process exited", (c) => this.sign(c, true)], [signs.some((s) => !s.ended), "error in the node's log", (c) => this.sign(c, false)],
    ];
    list.replaceChildren(...entries.filter(([is]) => is).map(([, text, draw]) => {
      const item = document.createElement("li"), sample = document.createElement("canvas"), context = sample.getContext("2d");
      [sample.width, sample.height] = [24 * this.ratio, 16 * this.ratio];
      context.scale(this.ratio, this.ratio);
      context.translate(12, 8);
      draw(context);
      item.append(sample, " " + text);
      return item;
    }));
  }

  fill(state) { return this.patterns[state] || this.colours[state === "rival" ? "bad" : state]; }

  pattern(colour, lines) {
    const tile = document.createElement("canvas");
    tile.width = tile.height = 6;
    const context = tile.getContext("2d");
    context.fillStyle = this.colours.panel;
    context.fillRect(0, 0, 6, 6);
    context.strokeStyle = this.colours[colour];
    context.lineWidth = 1.4;
    for (const [x1, y1, x2, y2] of lines) { context.beginPath(); context.moveTo(x1, y1); context.lineTo(x2, y2); context.stroke(); }
    return this.context.createPattern(tile, "repeat");
  }

  x(time) { return this.left + (time - this.from) / (this.to - this.from) * (this.right - this.left); }
  time(x) { return this.from + (x - this.left) / (this.right - this.left) * (this.to - this.from); }
  seen(from, to) { return to >= this.from && from <= this.to; }

  width(text, weight = "") {
    let width = this.widths.get(weight + text);
    if (width !== undefined) return width;
    this.context.font = weight + this.font;
    width = this.context.measureText(text).width;
    this.context.font = this.font;
    this.widths.set(weight + text, width);
    return width;
  }

  // draw shows the time from from to to, the selection and the marked operation.
  draw(from, to, selected, marked) {
    Object.assign(this, { from, to });
    const c = this.context, { scene, colours } = this;
    c.setTransform(this.ratio, 0, 0, this.ratio, 0, 0);
    c.font = this.font;
    c.fillStyle = colours.paper;
    c.fillRect(0, 0, this.canvas.width, scene.height);
    c.save();
    c.beginPath();
    c.rect(this.left - 1, 0, this.right - this.left + 2, scene.height);
    c.clip();
    this.bands();
    this.ticks();
    if (selected) this.selection(selected);
    this.drawn = this.pixels.paint(from, to);
    const panel = scene.latency, margin = this.pixels.margin;
    c.drawImage(this.pixels.canvas, this.left, panel.top - margin, this.right - this.left, panel.bottom - panel.top + 2 * margin);
    this.rate();
    if (scene.clocks) this.clocks();
    scene.lanes.nodes.forEach((_, lane) => this.lane(lane));
    this.signs();
    this.faults();
    this.incidents();
    for (const label of this.faultLabels) this.label(...label);
    if (marked >= 0) this.ring(marked);
    c.restore();
    this.sides();
  }

  // line draws a straight line; dashes make it a broken one.
  line(colour, x1, y1, x2, y2, dashes = [], width = 1) {
    const c = this.context;
    c.strokeStyle = colour;
    c.lineWidth = width;
    c.setLineDash(dashes);
    c.beginPath();
    c.moveTo(x1, y1);
    c.lineTo(x2, y2);
    c.stroke();
    if (dashes.length) c.setLineDash([]);
  }

  write(text, x, y, colour, weight = "", halo = true) {
    const c = this.context;
    c.font = weight + this.font;
    if (halo) {
      c.strokeStyle = this.colours.paper;
      c.lineWidth = 3.5;
      c.lineJoin = "round";
      c.strokeText(text, x, y);
    }
    c.fillStyle = colour;
    c.fillText(text, x, y);
    c.font = this.font;
  }

  // label writes on a plain plate, because a pattern or a colour would show through the letters.
  label(text, x, y, weight = "") {
    const c = this.context;
    c.fillStyle = this.colours.paper;
    c.fillRect(x - 2, y - 10.5, this.width(text, weight) + 4, 13);
    this.write(text, x, y, this.colours.ink, weight, false);
  }

  // bands shades the time in which faults were active: a full line where one took effect, a broken one
  // where it was healed.
  bands() {
    const c = this.context, { top, bottom, faults } = this.scene, colour = this.colours.band;
    for (const f of faults) {
      if (f.landed < 0 || !this.seen(f.landed, f.over)) continue;
      const from = this.x(f.landed), to = this.x(f.over);
      c.globalAlpha = 0.13;
      c.fillStyle = colour;
      c.fillRect(from, top, Math.max(1, to - from), bottom - top);
      c.globalAlpha = 1;
      this.line(colour, from, top, from, bottom, [], 1.2);
      if (f.healed >= 0) this.line(colour, to, top, to, bottom, [4, 3], 1.2);
    }
  }

  ticks() {
    const { top, bottom, latency, rate } = this.scene, most = Math.max(2.5, (this.right - this.left) / (this.scene.zero ? 100 : 78));
    const step = niceStep((this.to - this.from) / most);
    for (let i = Math.ceil(this.from / step - 1e-9); i * step <= this.to; i++) {
      const x = this.x(i * step), text = clock(i * step, step), half = this.width(text) / 2;
      this.line(this.colours.grid, x, top, x, bottom);
      this.write(text, Math.min(Math.max(x - half, this.left), this.right - 2 * half), bottom + 15, this.colours.soft, "", false);
      const beside = wall(this.scene, i * step), wide = this.width(beside);
      if (x - wide / 2 >= this.left && x + wide / 2 <= this.right) this.write(beside, x - wide / 2, bottom + 29, this.colours.soft, "", false);
    }
    for (let decade = latency.low; decade <= latency.high; decade++) {
      const y = latency.bottom - (decade - latency.low) / (latency.high - latency.low) * (latency.bottom - latency.scaleTop);
      this.line(this.colours.grid, this.left, y, this.right, y);
    }
    for (const y of [rate.top, (rate.top + rate.bottom) / 2, rate.bottom]) this.line(this.colours.grid, this.left, y, this.right, y);
  }

  selection([from, to]) {
    const c = this.context, x = this.x(from), width = this.x(to) - x;
    c.globalAlpha = 0.16;
    c.fillStyle = this.colours.ok;
    c.fillRect(x, 0, width, this.scene.bottom);
    c.globalAlpha = 1;
    for (const edge of [x, x + width]) this.line(this.colours.ok, edge, 0, edge, this.scene.bottom, [], 1.5);
  }

  // partsOf counts the operations that ended in parts of that number of the finest ones.
  partsOf(times) {
    const { ended, width } = this.scene.rate;
    if (!this.rates.has(times)) {
      const parts = ended.map((finest) => {
        const sums = new Float64Array(Math.ceil(finest.length / times));
        finest.forEach((n, i) => { sums[Math.floor(i / times)] += n; });
        return sums;
      });
      const most = parts[0].reduce((most, _, i) => Math.max(most, parts[0][i] + parts[1][i] + parts[2][i]), 0);
      this.rates.set(times, { parts, width: width * times, most: niceCeiling(Math.max(1, most / (width * times) * 1e6)) });
    }
    return this.rates.get(times);
  }

  rate() {
    const { rate, begin, end } = this.scene, c = this.context;
    const wanted = 5 * (this.to - this.from) / (this.right - this.left) / rate.width;
    this.rated = this.partsOf(Math.max(1, Math.round(niceStep(wanted * rate.width) / rate.width)));
    const { parts, width, most } = this.rated, scale = (rate.bottom - rate.top) / most;
    const last = Math.min(parts[0].length, Math.ceil((this.to - begin) / width));
    for (let i = Math.max(0, Math.floor((this.from - begin) / width)); i < last; i++) {
      const from = begin + i * width, length = Math.max(width / 2, Math.min(width, end - from));
      const x = this.x(from), across = Math.max(1, this.x(Math.min(from + width, end)) - x - 0.8);
      let y = rate.bottom;
      for (const kind of [1, 0, 2]) {
        const height = parts[kind][i] / length * 1e6 * scale;
        if (height === 0) continue;
        y -= height;
        c.fillStyle = c.strokeStyle = this.colours[kinds[kind]];
        c.globalAlpha = kind === 1 ? 0.6 : 1;
        if (kind === 0 && height > 2 && across > 2) {
          c.lineWidth = 1;
          c.strokeRect(x + 0.5, y + 0.5, across - 1, height - 1);
        } else c.fillRect(x, y, across, height);
      }
    }
    c.globalAlpha = 1;
  }

  clocks() {
    const { top, bottom, low, high, lines } = this.scene.clocks, c = this.context;
    const y = (offset) => bottom - (offset - low) / (high - low) * (bottom - top), named = [];
    for (const offset of [low, 0, high]) this.line(this.colours.grid, this.left, y(offset), this.right, y(offset));
    lines.forEach(({ node, points }, number) => {
      const first = Math.max(0, firstFrom(points.map((p) => p[0]), this.from) - 1);
      c.strokeStyle = this.colours.ink;
      c.lineWidth = 1.4;
      c.setLineDash([[], [6, 3], [2, 2], [8, 2, 2, 2]][number % 4]);
      c.beginPath();
      let furthest = points[first];
      for (let i = first; i < points.length && points[i][0] <= this.to; i++) {
        if (i > first) c.lineTo(this.x(points[i][0]), y(points[i - 1][1])); else c.moveTo(this.x(points[i][0]), y(points[i][1]));
        c.lineTo(this.x(points[i][0]), y(points[i][1]));
        if (Math.abs(points[i][1]) > Math.abs(furthest[1])) furthest = points[i];
      }
      c.lineTo(this.right, y(points[Math.max(first, firstFrom(points.map((p) => p[0]), this.to) - 1)][1]));
      c.stroke();
      c.setLineDash([]);
      named.push([node, furthest]);
    });
    for (const [node, [time, offset]] of named) this.write(node, Math.min(Math.max(this.x(time), this.left) + 4, this.right - 30), Math.max(y(offset) + 10, top + 10), this.colours.ink, "600 ");
  }

  lane(lane) {
    const { top, height } = this.scene.lanes, y = top + lane * height + 3, tall = height - 6, c = this.context, colours = this.colours;
    c.strokeStyle = colours.grid;
    c.lineWidth = 1;
    c.strokeRect(this.left, y, this.right - this.left, tall);
    this.lanes[lane].forEach((stays, state) => {
      const name = states[state], least = name === "rival" ? 4 : 1;
      for (const stay of stays) {
        if (stay.from > this.to) break;
        if (stay.to < this.from) continue;
        const from = Math.max(this.x(stay.from), this.left), to = Math.min(this.x(stay.to), this.right), across = Math.max(least, to - from);
        c.fillStyle = this.fill(name);
        c.fillRect(from, y, across, tall);
        const text = (stay.names || []).find((text) => this.width(text, "600 ") + 8 < across);
        if (!text) continue;
        if (name === "lead" || name === "rival") this.write(text, from + 4, y + 12, "#fff", "600 ", false);
        else this.label(text, from + 5, y + 12, "600 ");
      }
    });
    for (const f of this.scene.faults) {
      if (f.landed < 0 || !this.seen(f.landed, f.over) || !(f.nodes || []).includes(this.scene.lanes.nodes[lane])) continue;
      c.fillStyle = colours.band;
      c.fillRect(this.x(f.landed), y + height - 8, Math.max(1.5, this.x(f.over) - this.x(f.landed)), 4);
    }
  }

  signs() {
    const { top, height, signs } = this.scene.lanes, c = this.context;
    for (const { lane, at, ended } of signs) {
      if (!this.seen(at, at)) continue;
      c.save();
      c.translate(this.x(at), top + (lane + 0.5) * height);
      this.sign(c, ended);
      c.restore();
    }
  }

  // sign draws a cross for a process that exited, a triangle for an error in a log.
  sign(c, ended) {
    c.fillStyle = c.strokeStyle = this.colours.bad;
    c.lineWidth = ended ? 2.5 : 1.2;
    c.beginPath();
    for (const [x, y] of ended ? [[-4, -4], [4, 4]] : [[0, -6], [6, 5], [-6, 5], [0, -6]]) c.lineTo(x, y);
    if (ended) {
      c.moveTo(-4, 4);
      c.lineTo(4, -4);
    } else {
      c.fill();
      c.strokeStyle = this.colours.paper;
    }
    c.stroke();
  }

  // faults draws each fault above the panels: a line below its name, thin while it was being injected
  // or healed, thick while it was active, and broken where it did not take effect.
  faults() {
    const c = this.context, colour = this.colours.band, ends = new Map();
    this.faultLabels = []; // are written last, so that no later bar or line crosses them
    for (const f of this.scene.faults) {
      const to = f.landed < 0 && f.healed < 0 ? f.inject : f.over;
      if (!this.seen(f.inject, to)) continue;
      const from = this.x(f.inject), end = Math.max(this.x(to), from + 6);
      if (f.landed < 0) {
        this.line(colour, from, f.y + 14, end, f.y + 14, [3, 2], 2);
      } else {
        const began = this.x(f.landed), heal = f.heal < 0 ? end : this.x(f.heal);
        c.fillStyle = colour;
        c.fillRect(from, f.y + 13.5, end - from, 1);
        c.fillRect(began, f.y + 12, Math.max(1.5, heal - began), 4);
      }
      const start = Math.max(from, this.left) + 4, room = Math.min(end, this.right) - start;
      const times = f.name + (f.landed < 0 ? "" : ", took effect " + clock(f.landed)) + (f.healed < 0 ? "" : ", healed " + clock(f.healed));
      const text = this.width(times) < room ? times : f.name;
      if (start < (ends.get(f.y) || 0) || start + this.width(text) > this.right) continue;
      ends.set(f.y, start + this.width(text) + 6);
      this.faultLabels.push([text, start, f.y + 9.5]);
    }
  }

  // incidents marks violations and other incidents, and names each where that covers no other name: first the
  // violation that was gone to. Of lines that are close to each other the later ones are short.
  incidents() {
    const taken = [], { incidents, top, bottom } = this.scene;
    let line = -Infinity;
    for (const { at, violates, text: name } of this.first ? [this.first, ...incidents.filter((m) => m !== this.first)] : incidents) {
      if (!this.seen(at, at)) continue;
      const text = (violates ? "✗ " : "") + name, x = this.x(at), colour = this.colours[violates ? "bad" : "soft"], weight = violates ? "650 " : "", width = this.width(text, weight);
      const close = violates && Math.abs(x - line) < 8;
      if (violates && !close) line = x;
      this.line(colour, x, 16, x, close ? Math.min(22, top) : bottom, violates ? [] : [2, 3], violates ? 1.6 : 1);
      const places = [x, x - width, ...(taken.length ? [] : [this.right - width])];
      const start = places.find((from) => from >= this.left && from + width <= this.right && taken.every(([a, b]) => from > b || from + width < a));
      if (start === undefined) continue;
      taken.push([start - 8, start + width + 8]);
      this.write(text, start, 11, colour, weight);
    }
  }

  ring(i) {
    const c = this.context;
    c.strokeStyle = this.colours.ink;
    c.lineWidth = 2;
    c.beginPath();
    c.arc(this.x(this.operations.calls[i]), this.operations.heights[i], 9, 0, 7);
    c.stroke();
  }

  // sides writes the titles and scales, which do not move with the time.
  sides() {
    const { faults, latency, rate, clocks, lanes } = this.scene;
    const title = (text, panel) => this.write(text, this.left, panel.top - 5, this.colours.soft, "600 ");
    const scale = (text, y) => this.write(text, Math.max(0, this.left - 8 - this.width(text)), y + 4, this.colours.soft);
    if (this.scene.zero) scale("UTC", this.scene.bottom + 25);
    if (faults.length > 0) scale("faults", 28);
    title("Latency by start time", latency);
    for (let decade = latency.low; decade <= latency.high; decade++) {
      scale(decadeName(decade), latency.bottom - (decade - latency.low) / (latency.high - latency.low) * (latency.bottom - latency.scaleTop));
    }
    if (latency.strip > 0) scale("no end", latency.open);
    title("Completed operations per second", rate);
    for (const share of [0, 0.5, 1]) scale(count(this.rated.most * share) + "/s", rate.bottom - share * (rate.bottom - rate.top));
    if (clocks) {
      title("Clock offset relative to the checker", clocks);
      const y = (offset) => clocks.bottom - (offset - clocks.low) / (clocks.high - clocks.low) * (clocks.bottom - clocks.top);
      for (const offset of new Set([clocks.low, clocks.high])) scale((offset < 0 ? "−" : "") + span(Math.abs(offset)), y(offset));
      if (y(0) < clocks.bottom - 10 && y(0) > clocks.top + 10) scale("0 s", y(0));
    }
    title(this.scene.lanesTitle || "Nodes", lanes);
    lanes.nodes.forEach((node, lane) => scale(node.length > 10 ? node.slice(0, 9) + "…" : node, lanes.top + (lane + 0.5) * lanes.height));
  }
}

// decadeName writes a power of ten of seconds: 100 µs, 1 ms, 10 s.
function decadeName(decade) {
  const unit = decade < -3 ? -6 : decade < 0 ? -3 : 0;
  return Math.round(10 ** (decade - unit)) + { "-6": " µs", "-3": " ms", 0: " s" }[unit];
}

// niceStep returns the smallest round step that is not below n.
function niceStep(n) {
  const unit = Math.pow(10, Math.floor(Math.log10(Math.max(n, 1e-3))));
  return unit * [1, 2, 5, 10].find((times) => unit * times >= n * (1 - 1e-9));
}

function niceCeiling(n) {
  const unit = Math.pow(10, Math.floor(Math.log10(n)));
  return unit * [1, 2, 3, 4, 5, 6, 8, 10].find((times) => unit * times >= n * (1 - 1e-9));
}
