"use strict";
// The page's data: the scene of the time axis, and the operations in columns. pack.go has the format.

const gap = "\u0001";
const kinds = ["fail", "ok", "info", "guilty"];
const outcomeNames = ["fail", "ok", "indeterminate", "part of the proof"];

async function unpack(text) {
  const packed = atob(text), bytes = new Uint8Array(packed.length);
  for (let i = 0; i < packed.length; i++) bytes[i] = packed.charCodeAt(i);
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  const all = new Uint8Array(await new Response(stream).arrayBuffer());
  const end = all.indexOf(10);
  const scene = layout(JSON.parse(new TextDecoder().decode(all.subarray(0, end))));
  return { scene, columns: columnsOf(all, end + 1, scene.sizes) };
}

// layout places the panels below each other, in pixels.
function layout(scene) {
  const { latency, rate, nodes } = scene, [faults, stays, signs, lines, incidents] = ["faults", "stays", "signs", "clocks", "incidents"].map((list) => scene[list] || []);
  const lanes = { nodes: nodes || [], stays, signs, height: 22 };
  const rows = faults.reduce((rows, f) => Math.max(rows, f.over < scene.begin ? 0 : f.row + 1), 0), top = 20 + (rows && rows * 19 + 8);
  for (const f of faults) f.y = 20 + f.row * 19;
  let end = top - 14;
  const panel = (part, height) => {
    part.top = end + 30;
    end = part.bottom = part.top + height;
    return part;
  };
  panel(latency, 250);
  latency.scaleTop = latency.top + latency.strip * 250;
  latency.open = latency.top + latency.strip * 125;
  panel(rate, 84);
  const furthest = (of) => lines.reduce((reach, { points }) => points.reduce((reach, p) => of(reach, p[1]), reach), 0);
  const clocks = lines.length > 0 && panel({ lines, low: furthest(Math.min), high: furthest(Math.max) }, 56);
  panel(lanes, lanes.nodes.length * lanes.height);
  return { ...scene, faults, incidents, clocks, lanes, top, bottom: end, height: end + (scene.zero ? 36 : 22) };
}

// columnsOf reads zigzag varints. Those beyond 28 bits are beyond the reach of bit operations.
function columnsOf(bytes, at, sizes) {
  return sizes.map((size) => {
    const column = new Float64Array(size);
    for (let i = 0; i < size; i++) {
      let byte = bytes[at++], n = byte & 127, scale = 128;
      while (byte > 127) {
        byte = bytes[at++];
        n += (byte & 127) * scale;
        scale *= 128;
      }
      column[i] = n % 2 ? -(n + 1) / 2 : n / 2;
    }
    return column;
  });
}

function summed(column) {
  for (let i = 1; i < column.length; i++) column[i] += column[i - 1];
  return column;
}

// firstFrom returns the first index in a sorted list whose number is not below n.
function firstFrom(list, n) {
  let low = 0, high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (list[middle] < n) low = middle + 1; else high = middle;
  }
  return low;
}

class Operations {
  constructor(scene, columns) {
    const [calls, waits, codes, processes, nodes, keys, descriptions, numbers] = columns;
    this.texts = scene.texts;
    this.count = calls.length;
    this.calls = summed(calls); // µs
    this.waits = waits.map((wait) => wait - 1); // µs; -1: it never ended
    this.kinds = Uint8Array.from(codes, (code) => code & 3);
    this.outcomes = Uint8Array.from(codes, (code) => (code >> 2) & 3);
    this.final = Uint8Array.from(codes, (code) => code >> 4);
    this.processes = summed(processes);
    this.nodes = nodes;
    this.keys = summed(keys);
    this.descriptions = descriptions;
    this.fill(numbers);
    this.place(scene.latency);
    this.cells = new Cells(scene, columns.slice(8));
  }

  // fill assigns the numbers to their operations, and undoes the differences.
  fill(numbers) {
    const gaps = this.texts.operations.map(([, text]) => text.split(gap).length - 1);
    const last = new Float64Array(this.texts.keys.length);
    this.numbers = numbers;
    this.firstNumber = new Uint32Array(this.count);
    for (let i = 0, at = 0; i < this.count; i++) {
      this.firstNumber[i] = at;
      for (const end = at + gaps[this.descriptions[i]]; at < end; at++) last[this.keys[i]] = numbers[at] += last[this.keys[i]];
    }
  }

  // place computes the height of each operation in the panel of latencies.
  place(panel) {
    const height = panel.bottom - panel.scaleTop, decades = panel.high - panel.low;
    this.heights = Float32Array.from(this.waits, (wait) => {
      if (wait < 0) return panel.open;
      const share = (Math.log10(Math.max(wait, 0.001) / 1e6) - panel.low) / decades;
      return panel.bottom - Math.min(Math.max(share, 0), 1) * height;
    });
  }

  name(i) { return this.texts.operations[this.descriptions[i]][0]; }
  key(i) { return this.texts.keys[this.keys[i]]; }
  node(i) { return this.texts.nodes[this.nodes[i]]; }

  // describe returns what the operation did, and its error if it had one.
  describe(i) {
    let at = this.firstNumber[i];
    const parts = this.texts.operations[this.descriptions[i]][1].split(gap);
    return parts.reduce((text, part) => text + this.numbers[at++] + part).split("\n");
  }

  took(i) {
    if (this.waits[i] < 0) return "never ended";
    return (this.outcomes[i] === 2 ? "given up after " : "") + span(this.waits[i]);
  }

  // tip returns the operation's details, one a line.
  tip(i) {
    const [what, error] = this.describe(i), key = this.key(i);
    return [
      (key ? key + ": " : "") + what + ": " + outcomeNames[this.outcomes[i]],
      "started at " + clock(this.calls[i]) + ", " + (this.outcomes[i] === 2 ? "" : "took ") + this.took(i),
      "process " + this.processes[i] + " on " + this.node(i),
      ...(error ? [error] : []), ...(this.final[i] ? ["final read"] : []), ...(this.kinds[i] === 3 ? ["part of the proof"] : []),
    ].join("\n");
  }
}

// Cells count the operations that the page does not hold individually, by time, latency and outcome.
class Cells {
  constructor(scene, columns) {
    Object.assign(this, scene.cells);
    this.begin = scene.begin;
    this.width = (scene.end - scene.begin) / this.across; // µs
    this.of = [0, 1, 2].map((kind) => {
      const places = summed(columns[2 * kind]), numbers = columns[2 * kind + 1], starts = new Uint32Array(this.across + 1);
      for (let column = 0; column <= this.across; column++) starts[column] = firstFrom(places, column * this.rows);
      return { places, numbers, starts };
    });
    this.until = new Float64Array(this.across + 1); // how many there are before each column
    for (const { numbers, starts } of this.of) {
      for (let column = 0, sum = 0; column < this.across; column++) {
        for (let i = starts[column]; i < starts[column + 1]; i++) sum += numbers[i];
        this.until[column + 1] += sum;
      }
    }
  }

  // between estimates the number of operations that started within a time.
  between(from, to) {
    const before = (time) => {
      const at = Math.min(Math.max((time - this.begin) / this.width, 0), this.across), column = Math.min(Math.floor(at), this.across - 1);
      return this.until[column] + (at - column) * (this.until[column + 1] - this.until[column]);
    };
    return Math.round(before(to) - before(from));
  }

  // at returns the cells at a time and a height, as a share of the panel's.
  at(time, height) {
    const column = Math.floor((time - this.begin) / this.width), row = Math.floor(height * this.rows);
    return this.of.map(({ places, numbers, starts }) => {
      for (let i = starts[column]; i < starts[column + 1]; i++) if (places[i] % this.rows === row) return numbers[i];
      return 0;
    });
  }
}

// clock writes a time of the run, with enough digits to tell times apart that differ by apart microseconds.
function clock(time, apart = 1000) {
  const digits = Math.min(6, Math.max(0, Math.ceil(6 - Math.log10(apart) - 1e-9)));
  return (time / 1e6).toFixed(digits) + " s";
}

// epoch returns a time of the run in milliseconds since 1970, as Grafana's addresses have it.
const epoch = (scene, time) => Math.round(Date.parse(scene.zero.slice(0, 19) + "Z") + 1000 * Number(scene.zero.slice(19, -1)) + time / 1000);

// wall writes the wall clock, in UTC, at a time of the run; nothing for a run without one.
const wall = (scene, time) => (scene.zero ? new Date(epoch(scene, time)).toISOString().slice(11, 23) : "");

function span(micros) {
  if (micros >= 999500) return (micros / 1e6).toFixed(2) + " s";
  if (micros >= 99950) return (micros / 1e3).toFixed(0) + " ms";
  if (micros >= 1000) return (micros / 1e3).toFixed(1) + " ms";
  return micros.toFixed(0) + " µs";
}

const count = (n) => n.toLocaleString("en-US");
const plural = (n, noun) => count(n) + " " + noun + (n === 1 ? "" : "s");
