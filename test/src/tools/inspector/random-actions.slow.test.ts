/*
 * A viewer acts at random. After each action, the page must show what a new page shows of a new run, which has had
 * the same orders and has never gone back.
 */
import { expect } from 'chai';
import { type Random, seededRandom } from '../../../../actors/core/world.ts';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { readLessons } from '../../../../src/tools/inspector/lessons.ts';
import type { HistoryRecord, OrderReply, PageOrder } from '../../../../src/tools/inspector/messages.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import type { Session } from '../../../../src/tools/inspector/sessions/session.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import { Run } from '../../../../src/tools/inspector/sessions/simulated-run.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { until } from '../../../until.ts';
import { patch } from '../simulation/support/actor-bugs.ts';
import { button, openPage, startBrowser } from './browser.ts';

const START_MS_MAX = 3;
const PANELS = ['Changes', 'Actor', 'Data', 'Links'];

/** A browser script that returns what the page says about the system. */
const SHOWN = `(() => {
  const textOf = (selector) => [...document.querySelectorAll(selector)].map((element) => element.innerText).join('\\n');
  const labelsOf = (selector, name) => [...document.querySelectorAll(selector)].map((element) => element.getAttribute(name));
  const slider = document.querySelector('input[type=range]');
  return {
    isBusy: document.querySelector('[aria-busy=true]') !== null,
    moment: Number(slider?.value),
    end: Number(slider?.max),
    system: {
      time: textOf('.now'),
      nodes: labelsOf('header [title*=" node "]', 'title'),
      cluster: textOf('.cluster'),
      narration: textOf('[aria-label=Narration]'),
      links: labelsOf('.ring [role=button]', 'aria-label'),
      panel: textOf('aside > section > :not(.link-actions)'),
    },
    outcome: [textOf('.prompt output b'), textOf('.prompt output pre').replace(/^pending.*/, 'pending')],
  };
})()`;

interface Shown {
  readonly isBusy: boolean;
  moment: number;
  readonly end: number;
  readonly system: { readonly time: string; readonly nodes: string[]; readonly links: string[] };
  readonly outcome: [line: string, text: string];
}

const below = (random: Random, count: number): number => Math.floor(random.next() * count);
const pick = <Item>(random: Random, items: readonly Item[]): Item => items[below(random, items.length)]!;
const recordsOf = ({ history }: Session, end = history.end): readonly HistoryRecord[] => history.from(0, end);
const isOfViewer = (record: HistoryRecord): record is Extract<HistoryRecord, { event: 'order' }> =>
  record.event === 'order' && record.order > 0;

const runs: Run[] = [];
const runOf = ({ history }: Session): Run => runs.findLast((run) => run.history === history)!;

function collectRuns(): Disposable {
  const { start } = Run;
  return patch(Run, {
    async start(...args) {
      const run = await start(...args);
      runs.push(run);
      return run;
    },
  });
}

/** Drives a page, and checks that each action does what it says. */
class Viewer {
  /** The orders that have changed the run, by their numbers. */
  readonly orders = new Map<number, PageOrder>();
  /** The last command that has left the run as it was, with its answer. */
  aside: Shown['outcome'] | undefined;
  readonly #page: Page;
  readonly #session: Session;
  readonly #random: Random;

  constructor(page: Page, session: Session, random: Random) {
    [this.#page, this.#session, this.#random] = [page, session, random];
  }

  /** Each action returns false if the page does not offer it now. */
  readonly actions: Readonly<Record<string, (shown: Shown) => Promise<unknown>>> = {
    'types a fault': (shown) => this.#toggleNode(shown, (verb, node) => this.#type(`${verb} ${node}`)),
    'clicks a power button': (shown) =>
      this.#toggleNode(shown, (verb, node) => this.#page.getByTitle(`${verb} node ${node}`).click()),
    'types a write': () =>
      this.#order(() => this.#type(`set key${below(this.#random, 3)} ${below(this.#random, 99)}`)),
    'types what changes nothing': async () => {
      const before = recordsOf(this.#session);
      const line = pick(this.#random, ['help', 'help crash', 'carsh 1']);
      await this.#order(() => this.#type(line));
      expect([this.aside?.[0], recordsOf(this.#session)]).to.deep.equal([line, before]);
    },
    'partitions a node': () => this.#partition(),
    'heals all links': async () => {
      await button(this.#page, 'Links').click();
      const isWhole = async () => (await this.#links()).every((label) => label.endsWith('connected'));
      if ((await isWhole()) && !(await this.#partition())) return false;
      await this.#order(() => button(this.#page, 'Heal all links').click());
      return until(isWhole);
    },
    'delivers or drops a message': async () => {
      await button(this.#page, 'Links').click();
      const buttons = await this.#page.locator('.flights button').all();
      if (buttons.length === 0) return false;
      const { order, since } = await this.#order(() => pick(this.#random, buttons).click());
      return expect(since.find((record) => 'id' in record)).to.include({
        id: (order as { frame: string }).frame,
      });
    },
    advances: async ({ moment, end }) => {
      const next = this.#page.locator('.narration .next:enabled');
      if ((await next.count()) > 0) return this.#order(() => next.click());
      const click = () => this.#page.getByTitle('Next event').click();
      return moment < end ? click() : this.#order(click);
    },
    'plays and pauses': async ({ moment, end }) => {
      // A script pauses by itself.
      if (this.#session.history.from(0, 1)[0]!.event === 'narration') return false;
      if (moment < end) await button(this.#page, /Back to now/).click();
      const { nowMs } = this.#session.clock;
      await this.#order(() => this.#page.getByTitle('Play (Space)').click());
      await until(() => this.#session.clock.nowMs > nowMs + 5);
      return this.#order(() => this.#page.getByTitle('Pause (Space)').click());
    },
    'goes back': ({ moment }) =>
      this.#page
        .getByLabel('Position in history')
        .fill(String(Math.max(1, moment - 1 - below(this.#random, 40)))),
    'opens a panel': () => button(this.#page, pick(this.#random, PANELS)).click(),
    reloads: async () => {
      const panel = () => this.#page.locator('.tabs [aria-pressed=true]').innerText();
      const before = await panel();
      await this.#page.reload();
      expect(await panel()).to.equal(before);
    },
  };

  async #partition(): Promise<boolean> {
    await button(this.#page, 'Links').click();
    const node = pick(this.#random, await this.#page.locator('.ring .token').all());
    const name = await node.textContent();
    const isCut = async () =>
      (await this.#links()).every((label) => !label.includes(` ${name}`) || label.endsWith('cut'));
    if (await isCut()) return false;
    await node.click();
    await this.#order(() => button(this.#page, 'Partition from the others').click());
    await node.click();
    await until(isCut);
    return true;
  }

  async #toggleNode(
    { system, moment }: Shown,
    act: (verb: string, node: string) => Promise<void>,
  ): Promise<boolean> {
    const offered = system.nodes.filter((title) => !title.startsWith('Fail'));
    const [verb, node] = pick(this.#random, offered).toLowerCase().split(' node ') as [string, string];
    const shownMs = Number.parseFloat(system.time.replaceAll(',', ''));
    const start = recordsOf(this.#session, moment).findLast(
      (record) => record.event === 'start' && record.node === node,
    );
    // A crash waits for a start that is in progress.
    if (verb === 'crash' && shownMs < start!.atMs + START_MS_MAX) return false;
    const { since } = await this.#order(() => act(verb, node));
    const change = since.find(({ event }) => event === (verb === 'crash' ? 'crash' : 'start'));
    expect(change, `${verb} ${node}`).to.include({ node });
    expect(change!.atMs).to.be.closeTo(shownMs, 0.1);
    return true;
  }

  #links(): Promise<string[]> {
    return this.#page.evaluate("[...document.querySelectorAll('.ring .link')].map((link) => link.ariaLabel)");
  }

  async #type(line: string): Promise<void> {
    await this.#page.getByLabel('Command').fill(line);
    await this.#page.keyboard.press('Enter');
  }

  /** Returns the order that an action sends, and the records after the viewer's last order. */
  async #order(act: () => Promise<void>): Promise<{ order: PageOrder; since: readonly HistoryRecord[] }> {
    const [response] = await Promise.all([this.#page.waitForResponse(/order$/), act()]);
    const { at: _at, ...order } = response.request().postDataJSON() as PageOrder;
    const { answer } = (await response.json()) as OrderReply;
    const records = recordsOf(this.#session);
    const index = records.findLastIndex(isOfViewer);
    if (answer !== undefined) this.aside = [(order as { line: string }).line, answer.text];
    else if (!['play', 'step', 'comment'].includes(order.do))
      this.orders.set(records.findLast(isOfViewer)!.order, order);
    return { order, since: records.slice(index + 1) };
  }
}

/** Returns a new session that has run straight to a moment of `session`. */
async function replay(
  open: () => Promise<Session>,
  session: Session,
  { orders }: Viewer,
  moment: number,
): Promise<Session> {
  const { history, clock } = session;
  const fresh = await open();
  await fresh.introduce();
  const run = runOf(fresh);
  const past = recordsOf(session, moment).flatMap((record, index) =>
    isOfViewer(record)
      ? { step: history.markOf(index)!, atMs: record.atMs, order: orders.get(record.order)! }
      : [],
  );
  const isPresent = moment === history.end;
  await run.follow(past, isPresent ? runOf(session).steps : history.markOf(moment - 1)!);
  // A pause can come between two events.
  if (isPresent && clock.nowMs > run.nowMs + 0.001) await run.simulation.world.run(clock.nowMs);
  expect(recordsOf(fresh)).to.deep.equal(recordsOf(session, moment));
  return fresh;
}

describe('the inspector under random actions', () => {
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  it('shows what a fresh replay of the same run shows', async () => {
    using _ = collectRuns();
    const lessons = readLessons();
    const performed = new Set<string>();
    let branches = 0;
    for (const seed of seeds(2, 20)) {
      const random = seededRandom(seed);
      const protocol = pick(random, ['raft', 'paxos', 'eventual', '2pc'] as const);
      const open: () => Promise<Session> =
        seed % 2 === 1
          ? pick(random, lessons).open
          : () => simulatedClusterSession({ protocol, nodes: 3, seed, prompt: pagePrompt });
      const session = await open();
      for (let count = 0; count < 30; count++) await session.order({ do: 'step' });
      await using inspector = await InspectorServer.open(session);
      const { page, faults } = await openPage(browser!, inspector.url);
      const freshPage = await browser!.newPage({ viewport: page.viewportSize(), reducedMotion: 'reduce' });
      const viewer = new Viewer(page, session, random);
      const names: string[] = [];

      /** Waits until the page is up to date, and agrees with the replay. */
      const compare = async (): Promise<Shown> => {
        let shown!: Shown;
        const isCurrent = async () => {
          shown = await page.evaluate<Shown>(SHOWN);
          // The slider can rest within a step, whose end the page then shows.
          const { history } = session;
          while (history.markOf(shown.moment) === (history.markOf(shown.moment - 1) ?? 0)) shown.moment += 1;
          return !shown.isBusy && shown.end === session.history.end && !Number.isNaN(shown.moment);
        };
        await until(isCurrent);
        await using replayed = await InspectorServer.open(await replay(open, session, viewer, shown.moment));
        await freshPage.goto(replayed.url + new URL(page.url()).hash);
        const views = async () => {
          await isCurrent();
          const fresh = await freshPage.evaluate<Shown>(SHOWN);
          const isAside = String(shown.outcome) === String(viewer.aside);
          return [shown, fresh].map(({ system, outcome }) => ({ ...system, outcome: isAside || outcome }));
        };
        await until(
          async () => new Set((await views()).map((view) => JSON.stringify(view))).size === 1,
        ).catch(async () => {
          const [actual, expected] = await views();
          expect(actual, `after the viewer ${names.join(', ')}`).to.deep.equal(expected);
        });
        return shown;
      };

      const all = Object.keys(viewer.actions);
      const deck = [...all, ...all, ...Array<string>(4).fill('goes back'), 'advances', 'advances'];
      for (let shown = await compare(); deck.length > 0;) {
        const [name] = deck.splice(below(random, deck.length), 1) as [string];
        if ((await viewer.actions[name]!(shown)) === false) continue;
        names.push(name);
        performed.add(name);
        shown = await compare();
      }
      branches += session.history.cuts;
      runs.length = 0;
      expect(faults).to.deep.equal([]);
      await Promise.all([page.close(), freshPage.close()]);
    }
    // A pause comes at a moment of real time, which decides whether a message is in flight.
    if (hasTypicalSeeds) expect([performed.size >= 11, branches > 2]).to.deep.equal([true, true]);
  });
});
