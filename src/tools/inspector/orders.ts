import { CLIENTS } from '../../../actors/core/host.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
import {
  anyText,
  checkOption,
  checkOptions,
  flag,
  number,
  object,
  oneOf,
  optionsOf,
  type Rule,
  type Rules,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import { isError } from '../../../actors/support/realms.ts';
import type { NodeGroup } from '../../cluster/node-group.ts';
import type { Prompt } from '../shell/page-prompt.ts';
import type { Answer, LinkOrder, PageOrder } from './messages.ts';

const NODE = required(text);
const LINK = required(
  optionsOf<LinkOrder>({ a: NODE, b: NODE, connected: flag, lossProbability: number(0, 1) }),
);
const LINKS: Rule = required({
  expected: 'an array of links',
  accepts: Array.isArray,
  checkInside(links, path) {
    for (const link of links as unknown[]) checkOption(LINK, link, path);
  },
});
const FRAME = { frame: required(text), name: required(text) };
/** Validation rules for the fields of each kind of order. */
const RULES: Readonly<Record<PageOrder['do'], Rules<object>>> = {
  crash: { node: NODE },
  fail: { node: NODE },
  restart: { node: NODE },
  links: { links: LINKS, name: required(text) },
  deliver: FRAME,
  lose: FRAME,
  prompt: { line: required(anyText), tab: text },
  play: { speed: required(number(0, 1000)) },
  step: {},
  command: {},
  comment: {},
  next: { role: required(anyText) },
  rewind: { to: required(whole(0)) },
};
const KIND = required(oneOf(Object.keys(RULES)));

/** @throws BadOptionError if the value is not a valid order. */
export function checkOrder(order: unknown): asserts order is PageOrder {
  checkOptions(required(object), order);
  const { do: kind, ...others } = order as { readonly do?: unknown };
  checkOption(KIND, kind, 'do');
  checkOptions(optionsOf({ ...RULES[kind as PageOrder['do']], at: whole(0) }), others);
}

/** Describes an order for the history. For a command of the prompt, that is its line. */
export function orderText(order: PageOrder): string {
  switch (order.do) {
    case 'crash':
    case 'fail':
    case 'restart':
      return `${order.do} ${order.node}`;
    case 'links':
      return order.name;
    case 'deliver':
    case 'lose':
      return `${order.do} ${order.name}`;
    case 'prompt':
      return order.line;
    default:
      return order.do;
  }
}

/** The system to which an order applies. */
export interface OrderTarget {
  readonly cluster: NodeGroup;
  readonly prompt?: Prompt | undefined;
  readonly world?: SimulatedHost;
}

/** Executes an order that concerns the system. Never rejects. */
export async function perform(order: PageOrder, target: OrderTarget): Promise<Answer> {
  try {
    return { text: await outputOf(order, target), failed: false };
  } catch (error) {
    return failureOf(error);
  }
}

/** Returns the answer to a line that needs no system: a request for help, or a mistake. */
export function answerWithoutSystem(order: PageOrder, prompt: Prompt | undefined): Answer | undefined {
  try {
    const help = order.do === 'prompt' ? prompt?.check(order.line).help : undefined;
    return help === undefined ? undefined : { text: help, failed: false };
  } catch (error) {
    return failureOf(error);
  }
}

function failureOf(error: unknown): Answer {
  const isExplained = isSynodError(error) || (isError(error) && error.name === 'Error');
  return { text: isExplained ? error.message : String(error), failed: true };
}

async function outputOf(order: PageOrder, { cluster, prompt, world }: OrderTarget): Promise<string> {
  switch (order.do) {
    case 'crash':
    case 'fail':
    case 'restart':
      // The prompt of an actor system has no commands for nodes.
      if (prompt?.commands.some(({ name }) => name === order.do)) return prompt.run(orderText(order));
      await cluster[order.do](Number(order.node));
      return '';
    case 'links':
      await Promise.all(order.links.flatMap((link) => changeLink(cluster, link)));
      return '';
    case 'deliver':
    case 'lose': {
      const isInFlight = order.do === 'lose' ? world?.lose(order.frame) : world?.deliverNext(order.frame);
      if (!isInFlight) throw new Error('the message is not in flight');
      if (order.do === 'deliver') await world!.run(world!.clock.now());
      return '';
    }
    case 'prompt':
      return (await prompt?.run(order.line, order.tab)) ?? '';
    default:
      return '';
  }
}

function changeLink(cluster: NodeGroup, { a, b, connected, lossProbability }: LinkOrder): Promise<void>[] {
  const ends = [a === CLIENTS ? CLIENTS : Number(a), Number(b)] as const;
  return [
    ...(connected === undefined ? [] : [cluster[connected ? 'connect' : 'disconnect'](...ends)]),
    ...(lossProbability === undefined ? [] : [cluster.degrade(...ends, { lossProbability })]),
  ];
}
