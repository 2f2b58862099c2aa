import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import type { ChartState } from '../../../../actors/core/inspection/chart.ts';
import type { Engine } from './engine.ts';
import {
  type Arrow,
  type Box,
  combined,
  crosses,
  type Drawing,
  EMPTY,
  intersection,
  movedBy,
  type Note,
  type Size,
  type StateBox,
  segmentsOf,
} from './geometry.ts';
import type { Link } from './links.ts';
import { LINE_HEIGHT, type Line, type Measure, plain, widthOfAll } from './text.ts';

export const DOT = 8;
/** The padding of a state that arrows enter. It shows whether an arrow ends at the state or at a child. */
export const INSET = 20;
/** The minimum distance between consecutive layers. The label of an arrow has a layer of its own. */
export const LAYER_GAP = 16;
/** The minimum distance between the ends of arrows on one side of a box. */
const PORT_GAP = 9;
const ANYWHERE: readonly Line[] = [[plain('in any state')]];

/** ELK does not inherit these options, so every node with children gets them. */
const LEVEL_OPTIONS = {
  'elk.spacing.nodeNode': '20',
  'elk.spacing.edgeNode': '14',
  'elk.spacing.edgeEdge': '10',
  'elk.spacing.edgeLabel': '2',
  'elk.layered.spacing.nodeNodeBetweenLayers': `${LAYER_GAP}`,
  'elk.layered.spacing.edgeNodeBetweenLayers': '14',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '9',
};

/** A named arrow takes a layer of its own, and the usual gaps would make even a small chart taller than a window. */
const TIGHT_OPTIONS = {
  'elk.layered.spacing.edgeNodeBetweenLayers': '9',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '5',
};

/** Parallel lines that are closer than this look like one line. */
const LINE_GAP_MIN = 3;
/** The variations that are tried in turn until a layout has no clashes. */
const ATTEMPTS = [1, 2, 3, 4].flatMap((seed) =>
  ['NETWORK_SIMPLEX', 'BRANDES_KOEPF'].map((strategy) => ({
    'elk.randomSeed': `${seed}`,
    'elk.layered.nodePlacement.strategy': strategy,
  })),
);

type Attempt = (typeof ATTEMPTS)[number];
type Edge = Pick<Link, 'lines' | 'transitions' | 'target' | 'isBackward'>;

/** The content of one state, to be laid out in one run of the engine. */
export interface LayeredGraph {
  readonly parent: ChartState;
  /** The descendants that no arrow enters or leaves. Their insides are already laid out. */
  readonly closed: ReadonlyMap<ChartState, Drawing>;
  readonly links: readonly Link[];
  /** Returns the box of a state without its children. */
  readonly boxOf: (state: ChartState) => StateBox;
  readonly measure: Measure;
  readonly engine: Engine;
  readonly isTight: boolean;
}

/** Places states and labels and routes arrows with ELK's layered algorithm, downwards or to the right. */
export async function layered(graph: LayeredGraph, down: boolean): Promise<Drawing> {
  let best: { readonly drawing: Drawing; readonly clashes: number } | undefined;
  for (const attempt of ATTEMPTS) {
    const drawing = await withClearHeads(graph, down, attempt);
    const clashes = countClashes(drawing);
    if (best === undefined || clashes < best.clashes) best = { drawing, clashes };
    if (clashes === 0) break;
  }
  return best!.drawing;
}

/** Counts what ELK does not rule out: arrows that almost coincide, and arrows that cross an initial marker. */
function countClashes({ arrows }: Drawing): number {
  const segments = arrows.flatMap((arrow) => segmentsOf(arrow.points).map((box) => ({ arrow, box })));
  let count = 0;
  for (const [index, one] of segments.entries()) {
    for (const other of segments.slice(index + 1)) {
      const { width, height } = intersection(one.box, other.box);
      if (one.arrow === other.arrow || Math.min(width, height) <= -LINE_GAP_MIN) continue;
      const isInitial = one.arrow.transitions.length === 0 || other.arrow.transitions.length === 0;
      if (isInitial || Math.max(width, height) > 1) count++;
    }
  }
  return count;
}

async function withClearHeads(graph: LayeredGraph, down: boolean, attempt: Attempt): Promise<Drawing> {
  // ELK routes arrows through the padding of a node, where the head of a state is. If that happens, the
  // children of the state are moved beside its head.
  const beside = new Set<ChartState>();
  for (;;) {
    const drawing = await run(graph, down, attempt, beside);
    const crossed = drawing.states.filter(
      ({ state, x, y, head }) =>
        !beside.has(state) && drawing.arrows.some(({ points }) => crosses(points, { x, y, ...head })),
    );
    if (crossed.length === 0) return drawing;
    for (const { state } of crossed) beside.add(state);
  }
}

async function run(
  { parent, closed, links, boxOf, measure, engine, isTight }: LayeredGraph,
  down: boolean,
  attempt: Attempt,
  beside: ReadonlySet<ChartState>,
): Promise<Drawing> {
  /** For each node, a function that returns what to draw once the node is placed. */
  const painters = new Map<string, (box: Box) => Drawing>();
  const arrows = new Map<string, Edge>();
  const edges: ElkExtendedEdge[] = [];

  const connect = (from: string, link: Edge) => {
    const id = `edge ${edges.length}`;
    arrows.set(id, link);
    // ELK ignores a label that has no text.
    const label = {
      text: id,
      ...noteSize(link.lines, measure),
      layoutOptions: { 'elk.edgeLabels.inline': 'true' },
    };
    // Left to itself, ELK routes a backward arrow between nested states around the outside of both.
    const to = `state ${link.target.id}`;
    const [source, target] = link.isBackward ? [to, from] : [from, to];
    edges.push({ id, sources: [source], targets: [target], labels: link.lines.length === 0 ? [] : [label] });
  };
  const leaf = (id: string, { width, height }: Size, paint: (box: Box) => Drawing): ElkNode => {
    painters.set(id, paint);
    const ends = links.filter((link) => startOf(link) === id || `state ${link.target.id}` === id);
    const ahead = ends.filter((link) => (startOf(link) === id) !== link.isBackward).length;
    const side = ends.length < 2 ? 0 : (Math.max(ahead, ends.length - ahead) + 1) * PORT_GAP;
    return { id, width: Math.max(width, down ? side : 0), height: Math.max(height, down ? 0 : side) };
  };
  const childrenOf = (state: ChartState): ElkNode[] => {
    const markers: ElkNode[] = [];
    const initial = state.states.find(({ id }) => id === state.initial);
    if (initial !== undefined) {
      const id = `initial ${state.id}`;
      markers.push(leaf(id, { width: DOT, height: DOT }, (box) => ({ ...EMPTY, dots: [box] })));
      connect(id, { target: initial, lines: [], transitions: [], isBackward: false });
    }
    if (links.some(({ source, isInward }) => isInward && source === state))
      markers.push(
        leaf(`any ${state.id}`, noteSize(ANYWHERE, measure), (box) => ({
          ...EMPTY,
          origins: [{ ...box, lines: ANYWHERE }],
        })),
      );
    return [...markers, ...state.states.map(nodeOf)];
  };
  const nodeOf = (state: ChartState): ElkNode => {
    const id = `state ${state.id}`;
    const inside = closed.get(state);
    if (inside !== undefined)
      return leaf(id, inside, (box) => {
        const moved = movedBy(inside, box);
        return { ...moved, states: moved.states.with(0, { ...moved.states[0]!, ...box }) };
      });
    const own = boxOf(state);
    const { width, height } = own.head;
    painters.set(id, (box) => ({ ...EMPTY, states: [{ ...own, ...box }] }));
    const [top, left] = beside.has(state) ? [INSET, width + 4] : [height + 8, INSET];
    const layoutOptions = {
      ...LEVEL_OPTIONS,
      ...(isTight && TIGHT_OPTIONS),
      ...attempt,
      'elk.padding': `[top=${top},left=${left},bottom=${INSET},right=${INSET}]`,
      'elk.nodeSize.constraints': 'MINIMUM_SIZE',
      // ELK applies the minimum size of a nested graph before it rotates the graph.
      'elk.nodeSize.minimum': down ? `(${height},${width})` : `(${width},${height})`,
    };
    return { id, layoutOptions, children: childrenOf(state) };
  };

  const children = childrenOf(parent);
  for (const link of links) connect(startOf(link), link);
  const layoutOptions = {
    ...LEVEL_OPTIONS,
    ...(isTight && TIGHT_OPTIONS),
    ...attempt,
    'elk.algorithm': 'layered',
    'elk.direction': down ? 'DOWN' : 'RIGHT',
    'elk.edgeRouting': 'ORTHOGONAL',
    'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
    'elk.padding': '[top=0,left=0,bottom=0,right=0]',
    'elk.json.shapeCoords': 'ROOT',
    'elk.json.edgeCoords': 'ROOT',
  };
  const root = await engine({ id: 'root', layoutOptions, children, edges });

  const paint = (node: ElkNode): Drawing[] => [
    painters.get(node.id)!(boxFrom(node)),
    ...(node.children ?? []).flatMap(paint),
  ];
  const routed = root.edges!.map(({ id, sections, labels }): Arrow => {
    const { target, lines, transitions, isBackward } = arrows.get(id)!;
    const { startPoint, bendPoints = [], endPoint } = sections![0]!;
    const label: Note | undefined = labels?.[0] && { ...boxFrom(labels[0]), lines };
    const points = [startPoint, ...bendPoints, endPoint];
    return { points: isBackward ? points.toReversed() : points, target: target.id, label, transitions };
  });
  return combined(boxFrom(root), [...root.children!.flatMap(paint), { ...EMPTY, arrows: routed }]);
}

function startOf({ source, isInward }: Link): string {
  return `${isInward ? 'any' : 'state'} ${source.id}`;
}

function boxFrom({ x = 0, y = 0, width = 0, height = 0 }: Partial<Box>): Box {
  return { x, y, width, height };
}

export function noteSize(lines: readonly Line[], measure: Measure): Size {
  return { width: Math.ceil(widthOfAll(lines, measure)) + 12, height: lines.length * LINE_HEIGHT + 4 };
}
