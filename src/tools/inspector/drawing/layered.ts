import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import type { ChartState } from '../../../../actors/core/inspection/chart.ts';
import { type Arrow, type Box, combined, crosses, type Drawing, EMPTY, movedBy, type Note, PADDING, type Size, type StateBox } from './geometry.ts';
import type { Link } from './links.ts';
import { LINE_HEIGHT, type Line, type Measure, plain, widthOfAll } from './text.ts';

const DOT = 8;
/** The minimum distance between the ends of arrows on one side of a box. */
const PORT_GAP = 9;
const ANYWHERE: readonly Line[] = [[plain('in any state')]];

/** ELK does not inherit these options, so every node with children gets them. */
const LEVEL_OPTIONS = {
  'elk.spacing.nodeNode': '20',
  'elk.spacing.edgeNode': '14',
  'elk.spacing.edgeEdge': '10',
  'elk.spacing.edgeLabel': '2',
  'elk.layered.spacing.nodeNodeBetweenLayers': '16',
  'elk.layered.spacing.edgeNodeBetweenLayers': '14',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '9',
  // The search starts at the initial marker, so that the chart reads from the initial state onwards.
  'elk.layered.cycleBreaking.strategy': 'DEPTH_FIRST',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
};

/** The content of one state, to be laid out in one run of the engine. */
export interface LayeredGraph {
  readonly parent: ChartState;
  /** The descendants that no arrow enters or leaves. Their insides are already laid out. */
  readonly closed: ReadonlyMap<ChartState, Drawing>;
  readonly links: readonly Link[];
  /** Returns the box of a state without its children. */
  readonly boxOf: (state: ChartState) => StateBox;
  readonly measure: Measure;
}

/** Places states and labels and routes arrows with ELK's layered algorithm, downwards or to the right. */
export async function layered(graph: LayeredGraph, down: boolean): Promise<Drawing> {
  // ELK routes arrows through the padding of a node, where the head of a state is. If that happens, the
  // children of the state are moved beside its head.
  const beside = new Set<ChartState>();
  for (;;) {
    const drawing = await run(graph, down, beside);
    const crossed = drawing.states.filter(
      ({ state, x, y, head }) => !beside.has(state) && drawing.arrows.some(({ points }) => crosses(points, { x, y, ...head })),
    );
    if (crossed.length === 0) return drawing;
    for (const { state } of crossed) beside.add(state);
  }
}

async function run({ parent, closed, links, boxOf, measure }: LayeredGraph, down: boolean, beside: ReadonlySet<ChartState>): Promise<Drawing> {
  /** For each node, a function that returns what to draw once the node is placed. */
  const painters = new Map<string, (box: Box) => Drawing>();
  const arrows = new Map<string, Pick<Link, 'lines' | 'transitions' | 'target'>>();
  const edges: ElkExtendedEdge[] = [];

  const connect = (from: string, link: Pick<Link, 'lines' | 'transitions' | 'target'>) => {
    const id = `edge ${edges.length}`;
    arrows.set(id, link);
    // ELK ignores a label that has no text.
    const label = { text: id, ...noteSize(link.lines, measure), layoutOptions: { 'elk.edgeLabels.inline': 'true' } };
    edges.push({ id, sources: [from], targets: [`state ${link.target.id}`], labels: link.lines.length === 0 ? [] : [label] });
  };
  const leaf = (id: string, { width, height }: Size, paint: (box: Box) => Drawing): ElkNode => {
    painters.set(id, paint);
    const ends = links.filter((link) => startOf(link) === id || `state ${link.target.id}` === id).length;
    const side = ends * PORT_GAP;
    return { id, width: Math.max(width, down ? side : 0), height: Math.max(height, down ? 0 : side) };
  };
  const childrenOf = (state: ChartState): ElkNode[] => {
    const markers: ElkNode[] = [];
    const initial = state.states.find(({ id }) => id === state.initial);
    if (initial !== undefined) {
      const id = `initial ${state.id}`;
      markers.push(leaf(id, { width: DOT, height: DOT }, (box) => ({ ...EMPTY, dots: [box] })));
      connect(id, { target: initial, lines: [], transitions: [] });
    }
    if (links.some(({ source, isInward }) => isInward && source === state))
      markers.push(leaf(`any ${state.id}`, noteSize(ANYWHERE, measure), (box) => ({ ...EMPTY, origins: [{ ...box, lines: ANYWHERE }] })));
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
    const [top, left] = beside.has(state) ? [PADDING, width + 4] : [height + 8, PADDING];
    const layoutOptions = {
      ...LEVEL_OPTIONS,
      'elk.padding': `[top=${top},left=${left},bottom=${PADDING},right=${PADDING}]`,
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
    'elk.algorithm': 'layered',
    'elk.direction': down ? 'DOWN' : 'RIGHT',
    'elk.edgeRouting': 'ORTHOGONAL',
    'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
    'elk.padding': '[top=0,left=0,bottom=0,right=0]',
    'elk.json.shapeCoords': 'ROOT',
    'elk.json.edgeCoords': 'ROOT',
  };
  const { elk } = await import('./elk.js');
  const root: ElkNode = await elk.layout({ id: 'root', layoutOptions, children, edges });

  const paint = (node: ElkNode): Drawing[] => [painters.get(node.id)!(boxFrom(node)), ...(node.children ?? []).flatMap(paint)];
  const routed = root.edges!.map(({ id, sections, labels }): Arrow => {
    const { target, lines, transitions } = arrows.get(id)!;
    const { startPoint, bendPoints = [], endPoint } = sections![0]!;
    const label: Note | undefined = labels?.[0] && { ...boxFrom(labels[0]), lines };
    return { points: [startPoint, ...bendPoints, endPoint], target: target.id, label, transitions };
  });
  return combined(boxFrom(root), [...root.children!.flatMap(paint), { ...EMPTY, arrows: routed }]);
}

function startOf({ source, isInward }: Link): string {
  return `${isInward ? 'any' : 'state'} ${source.id}`;
}

function boxFrom({ x = 0, y = 0, width = 0, height = 0 }: Partial<Box>): Box {
  return { x, y, width, height };
}

function noteSize(lines: readonly Line[], measure: Measure): Size {
  return { width: Math.ceil(widthOfAll(lines, measure)) + 12, height: lines.length * LINE_HEIGHT + 4 };
}
