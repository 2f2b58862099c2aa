import { type AnyActorRef, type AnyStateMachine, type EventObject, fromPromise } from 'xstate';
import { VirtualClock } from '../../../../../actors/hosts/simulated/virtual-clock.ts';
import { DataCodec } from '../../../../../src/durable/data/codec/data-codec.ts';
import type { SavedMachine } from '../../../../../src/durable/data/saved-machine.ts';
import { fromStored, toStored } from '../../../../../src/durable/data/stored-snapshot.ts';
import { DeployedVersions } from '../../../../../src/durable/executor/definitions/deployed-versions.ts';
import { LogicLocator } from '../../../../../src/durable/executor/definitions/logic-locator.ts';
import type { Input } from '../../../../../src/durable/executor/instance/family.ts';
import { Instance, type InstanceStart } from '../../../../../src/durable/executor/instance/instance.ts';
import { userCodeOf } from '../../../../../src/durable/executor/module/machines-module.ts';
import { type Reconciled, reconcile } from '../../../../../src/durable/executor/reconcile/reconcile.ts';
import { idempotencyKey } from '../../../../../src/durable/logic/gated-machine.ts';

/** A machines module whose actor runs the export `main`. */
export type Module = { readonly main: AnyStateMachine } & Readonly<Record<string, unknown>>;

/** One run of a promise. */
export interface Call {
  readonly name: string;
  readonly key: string;
  readonly input: unknown;
  readonly signal: AbortSignal;
  resolve(): void;
}

const codec = new DataCodec();

/** Runs one actor on virtual time, and moves it from one version of its module to the next as an executor does. */
export class DeployedActor {
  readonly clock = new VirtualClock();
  readonly calls: Call[] = [];
  /** How far the time that the actor reads is behind that of its alarms. */
  clockLagMs = 0;
  #instance: Instance | undefined;
  #version: string | undefined;
  #stored: Uint8Array | undefined;
  #mailbox: Input[] = [];

  get snapshot(): Instance['snapshot'] {
    return this.#instance!.snapshot;
  }

  /** The calls that have not been aborted. */
  get live(): Call[] {
    return this.calls.filter(({ signal }) => !signal.aborted);
  }

  /** Returns promise logic that resolves with its name on demand. The logic `shared` uses its input as the name. */
  promise(name: string, source = `call(${name})`) {
    const create = ({ self, input, signal }: { self: AnyActorRef; input: unknown; signal: AbortSignal }) =>
      new Promise<string>((resolve) => {
        const label = name === 'shared' ? String(input) : name;
        this.calls.push({
          name: label,
          key: idempotencyKey(self),
          input,
          signal,
          resolve: () => resolve(label),
        });
      });
    return fromPromise(withSource(create, source));
  }

  start(module: Module): this {
    this.#open(module, { input: undefined });
    return this;
  }

  send(type: string, path: readonly string[] = []): void {
    this.#instance!.deliver({ path, event: { type } as EventObject });
  }

  /** Processes the mailbox and the timers until `ms` have passed. */
  async pass(ms = 0): Promise<void> {
    const untilMs = this.clock.now() + ms;
    for (;;) {
      await settle();
      const input = this.#mailbox.shift();
      if (input !== undefined) this.#instance!.deliver(input);
      else if ((this.clock.nextMs ?? Number.POSITIVE_INFINITY) <= untilMs) this.clock.step();
      else break;
    }
    this.clock.skipTo(untilMs);
  }

  /** Resolves the running promises that pass a test. Their results wait in the mailbox. */
  async resolve(isChosen: (call: Call) => boolean = () => true): Promise<void> {
    for (const call of this.live) if (isChosen(call)) call.resolve();
    await settle();
  }

  /** Saves and stops the actor. With `lacksDeclarations`, saves it without its entry times and declarations. */
  stop(lacksDeclarations = false): this {
    const instance = this.#instance;
    if (instance === undefined) return this;
    const saved = instance.save();
    const snapshot = lacksDeclarations ? withoutDeclarations(saved.snapshot as SavedMachine) : saved.snapshot;
    this.#stored = codec.pack(toStored({ ...saved, snapshot }, this.#version));
    const mailbox = this.#mailbox.map(({ between: _, ...input }) => input);
    this.#instance = undefined;
    instance.stop();
    this.#mailbox = mailbox;
    return this;
  }

  /** @throws Error if the actor cannot continue, in which case it stays stopped. */
  deploy(module: Module, deployedMs?: number): Reconciled {
    this.stop();
    const code = userCodeOf(module);
    const options = {
      name: 'main',
      code,
      versions: new DeployedVersions(code),
      logic: new LogicLocator(module),
    };
    const reconciled = reconcile(fromStored(codec.unpack(this.#stored!)), {
      ...options,
      nowMs: this.clock.now(),
      deployedMs,
    });
    this.#open(module, reconciled);
    return reconciled;
  }

  #open(module: Module, start: InstanceStart): void {
    const { clock } = this;
    const mailbox = this.#mailbox;
    this.#instance = new Instance(
      {
        key: ['main', 'a'],
        incarnation: 'first',
        machine: module.main,
        logic: new LogicLocator(module),
        outgoing: { sent: () => {} },
        alarm: (atMs, run) => clock.after(Math.max(0, atMs - clock.now()), run),
        timeMs: () => clock.now() - this.clockLagMs,
        arrived: (input) => void mailbox.push(input),
        observed: () => {},
        failed: () => {},
        emitted: () => {},
        logged: () => {},
      },
      start,
    );
    this.#version = module.main.version;
  }
}

/** Makes a closure look like a function with its own source text. */
export function withSource<Run extends object>(run: Run, source: string): Run {
  return Object.assign(run, { toString: () => source });
}

/** Returns a snapshot as earlier releases stored it. */
export function withoutDeclarations({
  entered: _,
  declared: __,
  version: ___,
  changedContext: ____,
  ...saved
}: SavedMachine): SavedMachine {
  if (saved.children === undefined) return saved;
  const children = Object.entries(saved.children)
    .filter(([, child]) => child.unlistedId === undefined)
    .map(([id, child]) => [id, { ...child, snapshot: withoutDeclarations(child.snapshot) }]);
  return { ...saved, children: Object.fromEntries(children) };
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 6; turn++) await undefined;
}
