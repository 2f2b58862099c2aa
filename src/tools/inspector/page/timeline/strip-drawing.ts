import { countUpTo } from '../../../../../actors/support/binary-search.ts';
import { colourValue } from '../colours.ts';
import { introduction, mainTypeOf, nowMs, past, timeline } from '../state.ts';
import { partsOf } from './lane-parts.ts';
import { CLIENTS, isUserMachine, type Lane, lanes } from './lanes.ts';
import type { StripWindow } from './strip-window.ts';
import type { MessageTrack } from './timeline.ts';

const BAR_MAX = 15;
/** The minimum height that fits a line of text. */
const TEXT_HEIGHT = 11;
const LABEL_LENGTH_MAX = 14;
/** Almost no frame is in flight for longer than this. */
const FLIGHT_MS_MAX = 300;
/** At most this many messages are drawn, the most recent ones. */
const MESSAGES_MAX = 1500;
const UNITS = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 30_000];

export interface StripDrawing {
  readonly canvas: HTMLCanvasElement;
  readonly view: StripWindow;
  readonly width: number;
  readonly height: number;
  /** The y coordinate of the first lane. */
  readonly top: number;
  /** The height of a lane. */
  readonly lane: number;
}

interface Pen extends StripDrawing {
  readonly context: CanvasRenderingContext2D;
  readonly font: (size: number, weight?: number) => string;
  readonly names: readonly string[];
  /** The height of a state bar. */
  readonly bar: number;
  readonly y: (node: string) => number;
}

export function drawStrip(drawing: StripDrawing): void {
  const { canvas, width, height, top, lane } = drawing;
  const scale = devicePixelRatio;
  if (canvas.width !== Math.round(width * scale) || canvas.height !== Math.round(height * scale)) {
    canvas.width = Math.round(width * scale);
    canvas.height = Math.round(height * scale);
  }
  const context = canvas.getContext('2d')!;
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, width, height);
  const family = getComputedStyle(document.documentElement).getPropertyValue('--font');
  const all = lanes.value;
  const names = all.map(({ id }) => id);
  const pen: Pen = {
    ...drawing,
    context,
    font: (size, weight = 400) => `${weight} ${size}px ${family}`,
    names,
    bar: Math.min(BAR_MAX, lane - 2),
    y: (node) => top + (names.indexOf(node) + 0.5) * lane,
  };
  drawTimes(pen);
  // If the lanes are too narrow for their labels, label only every nth lane.
  const every = Math.ceil(TEXT_HEIGHT / lane);
  for (const [index, one] of all.entries()) drawLane(pen, one, index % every === 0);
  // Clip messages that started before the visible window, so that they do not cover the lane labels.
  context.save();
  context.beginPath();
  context.rect(drawing.view.left, 0, width - drawing.view.left, height);
  context.clip();
  if (!isUserMachine()) for (const name of names) drawCrashes(pen, name);
  drawMessages(pen);
  drawMoment(pen);
  context.restore();
}

function drawTimes({ context, view, font, top, width, height }: Pen): void {
  const { folds, perMs, toMs } = view;
  context.font = font(10.5);
  context.textAlign = 'center';
  /** The x coordinates of the labels drawn so far. */
  const written: number[] = [];
  const write = (text: string, x: number) => {
    const room = context.measureText(text).width + 14;
    if (x < view.left || x > width - 20 || written.some((other) => Math.abs(other - x) < room)) return false;
    written.push(x);
    context.fillText(text, x, 13);
    return true;
  };
  for (const { fromMs, toMs: endMs } of folds) {
    const [left, right] = [Math.max(view.left, view.x(fromMs)), Math.max(view.left, view.x(endMs))];
    context.fillStyle = colourValue('hatch');
    context.fillRect(left, top - 4, right - left, height);
    context.fillStyle = colourValue('dim');
    write(`⋯ ${lengthInWords(endMs - fromMs)} ⋯`, (left + right) / 2);
  }
  const unit = UNITS.find((ms) => ms * perMs > 72) ?? 60_000;
  context.strokeStyle = colourValue('line');
  context.fillStyle = colourValue('dim');
  let atMs = Math.ceil(view.fromMs / unit) * unit;
  for (let count = 0; atMs <= toMs && count < 100; count++) {
    const fold = folds.find(({ fromMs, toMs: endMs }) => atMs > fromMs && atMs < endMs);
    const x = view.x(atMs);
    if (fold === undefined && write(`${Number(atMs.toFixed(1)).toLocaleString('en-US')} ms`, x)) {
      context.setLineDash([2, 4]);
      drawLine(context, x, top - 4, x, height);
      context.setLineDash([]);
    }
    atMs = fold === undefined ? atMs + unit : Math.ceil(fold.toMs / unit) * unit;
  }
}

function lengthInWords(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

function drawLane({ context, view, font, y, width, bar }: Pen, lane: Lane, isNamed: boolean): void {
  const { id, label, colour } = lane;
  const middle = y(id);
  context.textAlign = 'center';
  context.font = font(label.length > 3 ? 10 : 12, 700);
  context.fillStyle = colourValue(colour);
  if (isNamed) context.fillText(label.slice(-LABEL_LENGTH_MAX), view.left / 2, middle + 4);
  context.strokeStyle = colourValue('line');
  drawLine(context, view.left, middle, width, middle);
  context.textAlign = 'left';
  context.font = font(10.5, 600);
  for (const { name, tone, fromMs, toMs } of partsOf(lane, view)) {
    if (toMs < view.fromMs || fromMs > view.toMs) continue;
    const [left, right] = [Math.max(view.left, view.x(fromMs)), Math.min(width, view.x(toMs))];
    context.fillStyle = colourValue(`tone-${tone}`);
    context.beginPath();
    context.roundRect(left, middle - bar / 2, Math.max(2, right - left), bar, Math.min(4, bar / 2));
    context.fill();
    if (bar < TEXT_HEIGHT || context.measureText(name).width + 12 > right - left) continue;
    context.fillStyle = colourValue(`on-${tone}`);
    context.fillText(name, left + 7, middle + 3.5);
  }
}

/** Marks each crash with a cross, and the time until the restart with a red band. */
function drawCrashes({ context, view, font, y, bar }: Pen, node: string): void {
  const changes = timeline.nodes.get(node) ?? [];
  for (const [index, { atMs, isUp }] of changes.entries()) {
    const [left, right] = [view.x(atMs), view.x(changes[index + 1]?.atMs ?? view.endMs)];
    if (isUp !== false || right < view.left) continue;
    context.fillStyle = colourValue('lost-routine');
    context.fillRect(left, y(node) - bar / 2, right - left, bar);
    context.strokeStyle = colourValue('lost');
    context.lineWidth = 3;
    drawCross(context, left, y(node), bar / 2 + 1);
    context.lineWidth = 1;
    const textX = Math.max(left, view.left) + 13;
    context.fillStyle = colourValue('text');
    context.font = font(10.5, 700);
    if (bar >= TEXT_HEIGHT && textX + context.measureText('crashed').width < right)
      context.fillText('crashed', textX, y(node) + 3.5);
  }
}

type MessageKind = 'routine' | 'message' | 'lost';

function drawMessages(pen: Pen): void {
  const { view, names } = pen;
  const { routine } = introduction.value!.view;
  const first = countUpTo(timeline.messages, ({ atMs }) => atMs < view.fromMs - FLIGHT_MS_MAX);
  const end = countUpTo(timeline.messages, ({ atMs }) => atMs <= view.toMs);
  const shown = timeline.messages
    .slice(Math.max(first, end - MESSAGES_MAX), end)
    .filter(({ from, to }) => names.includes(from) && names.includes(to))
    // A waiting script asks for the status all the time.
    .filter(
      ({ from, to, types }) => ![from, to].includes(CLIENTS) || types.some((type) => !routine.includes(type)),
    );
  const kindOf = (message: MessageTrack): MessageKind => {
    if (message.types.every((type) => routine.includes(type))) return 'routine';
    return message.isFutile || message.end?.isLost === true ? 'lost' : 'message';
  };
  const written: LabelArea[] = [];
  const { folds } = view;
  const isFolded = ({ atMs }: MessageTrack) => folds.some(({ fromMs, toMs }) => atMs > fromMs && atMs < toMs);
  // Some arrivals are never reported, because the trace is sampled or the node has stopped.
  const isForgotten = (message: MessageTrack) =>
    message.end === undefined && view.endMs - message.atMs > FLIGHT_MS_MAX;
  const visible = shown.filter(
    (message) => !(kindOf(message) === 'routine' && isFolded(message)) && !isForgotten(message),
  );
  const ofKind = (kind: MessageKind) => visible.filter((message) => kindOf(message) === kind);
  for (const kind of ['routine', 'lost', 'message'] as const)
    for (const message of ofKind(kind)) drawMessage(pen, message, kind);
  // No arrow may cross a name, and the messages that arrive get the room first.
  for (const kind of ['message', 'lost'] as const)
    for (const message of ofKind(kind)) writeName(pen, message, kind, written);
}

/** The area that a message label occupies. */
interface LabelArea {
  readonly left: number;
  readonly right: number;
  readonly top: number;
}

function drawMessage(pen: Pen, message: MessageTrack, kind: MessageKind): void {
  const { context, view, y, bar } = pen;
  const { from, to, end } = message;
  const down = Math.sign(y(to) - y(from));
  const [fromX, fromY] = [view.x(message.atMs), y(from) + (down * bar) / 2];
  // A lost or in-flight message stops just short of its destination, and so never on the lane of a third node.
  const share =
    end?.isLost === false ? 1 : 1 - (0.38 * (pen.lane - bar)) / Math.abs(Math.abs(y(to) - y(from)) - bar);
  const toX = fromX + (view.x(end?.atMs ?? view.endMs) - fromX) * share;
  const toY = fromY + (y(to) - (down * bar) / 2 - fromY) * share;
  if (toX < view.left) return;
  const colour = colourValue(end?.isLost === true ? (kind === 'routine' ? 'lost-routine' : 'lost') : kind);
  context.strokeStyle = colour;
  context.fillStyle = colour;
  context.lineWidth = kind === 'routine' ? 0.6 : 1.4;
  context.setLineDash(end?.isLost === true ? [3, 3] : []);
  drawLine(context, fromX, fromY, toX, toY);
  context.setLineDash([]);
  if (end?.isLost === true) drawCross(context, toX, toY);
  else if (kind === 'message' && end !== undefined) drawHead(context, fromX, fromY, toX, toY);
  context.lineWidth = 1;
}

function writeName(
  { context, font, view, y, lane }: Pen,
  { types, from, to, atMs }: MessageTrack,
  kind: MessageKind,
  written: LabelArea[],
): void {
  const at = { x: view.x(atMs), y: y(from) + (Math.sign(y(to) - y(from)) * lane) / 2 };
  if (at.x < view.left) return;
  const name = mainTypeOf({ types }) ?? '';
  context.font = font(10.5);
  const room = { left: at.x + 5, right: at.x + 9 + context.measureText(name).width, top: at.y };
  const isTaken = ({ left, right, top }: LabelArea) =>
    Math.abs(top - room.top) < 11 && left < room.right && room.left < right;
  if (written.some(isTaken)) return;
  written.push(room);
  context.textAlign = 'left';
  context.strokeStyle = colourValue('panel');
  context.lineWidth = 3;
  context.lineJoin = 'round';
  context.strokeText(name, room.left, room.top + 3.5);
  context.lineWidth = 1;
  context.fillStyle = colourValue(kind === 'lost' ? 'lost' : 'text');
  context.fillText(name, room.left, room.top + 3.5);
}

function drawMoment({ context, view, top, height }: Pen): void {
  if (past.value === undefined) return;
  context.strokeStyle = colourValue('accent');
  context.lineWidth = 1.6;
  const x = view.x(nowMs.value);
  drawLine(context, x, top - 6, x, height);
  context.lineWidth = 1;
}

function drawLine(
  context: CanvasRenderingContext2D,
  fromX: number,
  fromY: number,
  toX: number,
  toY: number,
): void {
  context.beginPath();
  context.moveTo(fromX, fromY);
  context.lineTo(toX, toY);
  context.stroke();
}

function drawHead(
  context: CanvasRenderingContext2D,
  fromX: number,
  fromY: number,
  toX: number,
  toY: number,
): void {
  const angle = Math.atan2(toY - fromY, toX - fromX);
  context.beginPath();
  context.moveTo(toX, toY);
  for (const side of [-0.4, 0.4])
    context.lineTo(toX - 7 * Math.cos(angle + side), toY - 7 * Math.sin(angle + side));
  context.fill();
}

function drawCross(context: CanvasRenderingContext2D, x: number, y: number, arm = 3): void {
  drawLine(context, x - arm, y - arm, x + arm, y + arm);
  drawLine(context, x - arm, y + arm, x + arm, y - arm);
}
