import { CLIENTS } from '../../../actors/core/host.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import {
  anyText,
  checkOption,
  checkOptions,
  number,
  object,
  oneOf,
  optionsOf,
  type Rules,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import type { NodeGroup } from '../../cluster/node-group.ts';
import type { Prompt } from '../shell/page-prompt.ts';
import type { PageOrder } from './messages.ts';

const NODE = required(text);
const LINK = { a: NODE, b: NODE };
const FRAME = { frame: required(text), name: required(text) };
/** Validation rules for the fields of each kind of order. */
const RULES: Readonly<Record<PageOrder['do'], Rules<object>>> = {
  crash: { node: NODE },
  fail: { node: NODE },
  restart: { node: NODE },
  connect: LINK,
  disconnect: LINK,
  degrade: { ...LINK, lossProbability: required(number(0, 1)) },
  deliver: FRAME,
  lose: FRAME,
  prompt: { line: required(anyText) },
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
  checkOptions(optionsOf(RULES[kind as PageOrder['do']]), others);
}

/** Describes an order for the history. */
export function orderText(order: PageOrder): string {
  switch (order.do) {
    case 'crash':
    case 'fail':
    case 'restart':
      return `${order.do} ${order.node}`;
    case 'connect':
    case 'disconnect':
      return `${order.do} ${order.a} ${order.b}`;
    case 'degrade':
      return order.lossProbability === 0
        ? `${order.a}–${order.b} drops no messages`
        : `${order.a}–${order.b} drops ${Math.round(order.lossProbability * 100)}%`;
    case 'deliver':
    case 'lose':
      return `${order.do} ${order.name}`;
    case 'prompt':
      return order.line;
    default:
      return order.do;
  }
}

/** Executes an order that changes the system. Returns its output, which may be empty. */
export async function perform(
  order: PageOrder,
  cluster: NodeGroup,
  prompt: Prompt | undefined,
  world?: SimulatedHost,
): Promise<string> {
  switch (order.do) {
    case 'crash':
    case 'fail':
    case 'restart':
      await cluster[order.do](Number(order.node));
      return '';
    case 'connect':
    case 'disconnect':
      await cluster[order.do](order.a === CLIENTS ? CLIENTS : Number(order.a), Number(order.b));
      return '';
    case 'degrade':
      await cluster.degrade(Number(order.a), Number(order.b), { lossProbability: order.lossProbability });
      return '';
    case 'deliver':
    case 'lose': {
      const isInFlight = order.do === 'lose' ? world?.lose(order.frame) : world?.deliverNext(order.frame);
      return isInFlight ? '' : 'the message is not in flight';
    }
    case 'prompt':
      return (await prompt?.run(order.line)) ?? '';
    default:
      return '';
  }
}
