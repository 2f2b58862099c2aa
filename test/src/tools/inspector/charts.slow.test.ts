import { readdirSync, readFileSync } from 'node:fs';
import { expect } from 'chai';
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { chartOf } from '../../../../actors/core/inspection/chart.ts';
import { watchdog } from '../../../../machines/shared/watchdog.ts';
import { SIMULATED_PROTOCOLS } from '../../../../src/protocols/index.ts';
import { toDot } from '../../../../src/tools/inspector/drawing/to-dot.ts';
import { toMermaid } from '../../../../src/tools/inspector/drawing/to-mermaid.ts';
import { toSvg } from '../../../../src/tools/inspector/drawing/to-svg.ts';
import { chartsOf } from '../../../../src/tools/inspector/protocol-charts.ts';
import { ROOT } from '../../../files.ts';

const FOLDER = new URL('docs/charts/', ROOT);

const lamp = chartOf(
  setup({ guards: { isDark: () => true } }).createMachine({
    id: 'lamp',
    initial: 'off',
    context: { uses: 0 },
    on: { count: { actions: assign({ uses: 0 }) } },
    states: {
      off: { on: { press: { guard: 'isDark', target: 'on' } } },
      on: {
        initial: 'dim',
        states: { dim: { after: { 50: 'bright' } }, bright: {} },
        on: { 'a <b> "c";': 'off' },
      },
      broken: { type: 'final' },
    },
  }),
);

describe('chart export', () => {
  it('matches the charts in docs/charts for the protocol roles', async () => {
    const files = readdirSync(FOLDER);
    const page = readFileSync(new URL('docs/protocols/charts.md', ROOT), 'utf8');
    expect(files.filter((file) => !page.includes(`](../charts/${file})`))).to.deep.equal([]);
    const pictures = new Set(files.map((file) => readFileSync(new URL(file, FOLDER), 'utf8')));
    const current = new Set<string>();
    const outdated: string[] = [];
    const seen = new Set<string>();
    for (const [name, protocol] of Object.entries(SIMULATED_PROTOCOLS)) {
      // Skip this protocol: its charts depend on the seed, and include the machine of the workload.
      if (name === 'actors') continue;
      for (const [role, chart] of Object.entries({
        ...(await chartsOf(protocol)),
        watchdog: chartOf(watchdog),
      })) {
        // Several protocols can share a role.
        const key = JSON.stringify(chart);
        if (seen.has(key)) continue;
        seen.add(key);
        const picture = await toSvg(chart, 'all');
        if (!pictures.has(picture))
          outdated.push(`npx synod chart ${name}/${role} > docs/charts/${name}-${role}.svg`);
        current.add(picture);
      }
    }
    expect(outdated, 'run these commands to update the charts').to.deep.equal([]);
    expect(pictures.size, 'number of charts in docs/charts').to.equal(current.size);
  });

  it('escapes markup characters of event names in SVG', async () => {
    const picture = await toSvg(lamp, 'events');
    expect(picture).to.include('a &#60;b&#62; &#34;c&#34;;').and.not.include('<b>');
  });

  it('shows control characters as escape sequences, and keeps emoji whole', async () => {
    const chart = chartOf(
      createMachine({
        id: 'm\0',
        initial: 'a',
        states: { a: { description: '\u0007', on: { '\u001b[A\n😀': 'b\u0001' } }, 'b\u0001': {} },
      }),
    );
    const picture = await toSvg(chart, 'all');
    expect(picture).to.include('\\u001b[A\\n😀');
    expect(picture).not.to.match(/[^\P{Cc}\n]/u);
    expect(toMermaid(chart, 'all')).to.include('s0 --> s1: #92;u001b[A#92;n#128512;\n');
  });

  it('lists the transitions of an event in priority order', () => {
    const e = [{ guard: 'first' }, { guard: 'second', target: 'a' }, { actions: 'third' }];
    const chart = chartOf(createMachine({ initial: 'a', states: { a: { on: { e } } } }));
    expect(toMermaid(chart, 'all')).to.include('e [first]<br/>↻ e [second]<br/>e / third');
  });

  it('shows the kind and the default target of a history state', async () => {
    const chart = chartOf(
      createMachine({
        id: 'm.1',
        initial: 'a',
        states: {
          deep: { type: 'history', history: 'deep', target: 'b' },
          shallow: { type: 'history', target: '#first' },
          broken: { type: 'history', target: 'missing' },
          a: { id: 'first' },
          b: {},
        },
      }),
    );
    expect(toMermaid(chart, 'all'))
      .to.include('"deep<br/>deep history" as s0')
      .and.include('"shallow<br/>history" as s1')
      .and.include('s0 --> s4: by default\n  s1 --> s3: by default\n');
    expect((await toSvg(chart, 'all')).match(/by default/g)).to.have.length(2);
  });

  it('shows delays in the largest exact unit, and inline invocations by id or position', () => {
    const src = fromPromise(async () => {});
    const invoke = [
      { src, id: 'charge' },
      { src, onDone: 'b' },
    ];
    const after = { 0: 'b', 1500: 'b', 90000: 'b', 86400000: 'b' };
    const chart = chartOf(createMachine({ initial: 'a', states: { a: { invoke, after }, b: {} } }));
    expect(toMermaid(chart, 'all'))
      .to.include('runs charge, inline 2')
      .and.include('inline 2 done<br/>after 0 ms<br/>after 1500 ms<br/>after 90 s<br/>after 1 d');
  });

  it('renders a chart as a Mermaid state diagram', () => {
    expect(toMermaid(lamp, 'all')).to.equal(`stateDiagram-v2
  state "lamp<br/>count / assign" as s0 {
    state "off" as s1
    [*] --> s1
    state "on" as s2 {
      state "dim" as s3
      [*] --> s3
      state "bright" as s4
      s3 --> s4: after 50 ms
    }
    state "broken" as s5
    s5 --> [*]
    s1 --> s2: press [isDark]
    s2 --> s1: a #60;b#62; #34;c#34;#59;
  }
`);
  });

  it('renders a transition to an ancestor as a loop in Mermaid and Graphviz', () => {
    const chart = chartOf(
      setup({}).createMachine({ id: 'm', initial: 'a', states: { a: { on: { reset: '#m' } } } }),
    );
    expect(toMermaid(chart, 'all')).to.include('s0 --> s0: a#58; reset');
    expect(toDot(chart, 'all')).to.include('label="a: reset"');
  });

  it('renders a chart as a Graphviz graph', () => {
    expect(toDot(lamp, 'events')).to.equal(`digraph "lamp" {
  compound=true
  node [shape=box, style=rounded]
  subgraph "cluster lamp" {
    label="lamp\\non count"
    "lamp.off" [label="off"]
    subgraph "cluster lamp.on" {
      label="on"
      "lamp.on.dim" [label="dim"]
      "lamp.on.bright" [label="bright"]
    }
    "lamp.broken" [label="broken", peripheries=2]
  }
  "lamp.off" -> "lamp.on.dim" [label="press", lhead="cluster lamp.on"]
  "lamp.on.dim" -> "lamp.off" [label="a <b> \\"c\\";", ltail="cluster lamp.on"]
  "lamp.on.dim" -> "lamp.on.bright" [label="after 50 ms"]
}
`);
  });
});
