import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { type PromiseRun, RESTORE_INVARIANTS } from './invariants.ts';
import type { Invocation, Wallet, WalletContext, WalletEnvironment } from './wallet-machine.ts';

type RestoreClient = Pick<Actors<{ readonly wallet: Wallet }>, 'start' | 'get'>;

const WALLETS: readonly string[] = Array.from({ length: 6 }, (_, number) => `wallet-${number}`);
const STEP_MS_MAX = 40;
const PAUSE_MS_MAX = 200;
/** Limits the cost of a timeline whose backup has to wait for the faults to end. */
const PURCHASES_MAX = 30;
const BACKUP_AFTER_MS_MAX = 600;
const TIMELINE_MS = { min: 100, max: 400 };
const POLL_MS = 100;
/** How long a wallet may take to become idle once the faults are over. */
const PATIENCE_MS = 5000;

/** Ignores a full mailbox, and the end of the client at a restore. */
const ignoreRejection = ignoring('SYNOD_MAILBOX_FULL', 'SYNOD_CLOSED');
/** A client that keeps running may also find that its session, its wallet or its call is not in the backup. */
const ignoreLiveRejection = ignoring(
  'SYNOD_MAILBOX_FULL',
  'SYNOD_SESSION_EXPIRED',
  'SYNOD_NO_SUCH_ACTOR',
  'SYNOD_RESULT_FORGOTTEN',
);

/** Takes a backup under load, and restores it once or twice. Each restore begins a new timeline. */
export class RestoreWorkload extends OptionalWorkload<RestoreClient> implements WalletEnvironment {
  timeline = 0;
  readonly #runs: PromiseRun[] = [];
  /** The acknowledged purchases that no restore may lose. */
  readonly #kept = new Set<string>();
  /** The purchases that were made after the backup and before a restore. */
  readonly #lost = new Set<string>();
  readonly #queuedBehind = new Set<string>();
  #purchases: string[] = [];
  #acknowledged: string[] = [];
  #lastPurchase = 0;
  #isBuying = true;

  get counts(): Readonly<Record<string, number>> {
    const byKey = [...Map.groupBy(this.#runs, ({ key }) => key).values()];
    return {
      restores: this.timeline,
      restoredInvocations: byKey.filter((runs) => runs[0]!.timeline !== runs.at(-1)!.timeline).length,
      restoredMailboxes: this.#queuedBehind.size,
      lostPurchases: this.#lost.size,
    };
  }

  perform(invocation: Invocation, key: string): Promise<void> {
    this.#runs.push({ invocation, key, timeline: this.timeline });
    return pause(this.clock, invocation.purchase.ms);
  }

  /** Resolves when the last purchase of the last timeline has been acknowledged. */
  async run(): Promise<void> {
    const { world, clock, random } = this;
    const proceed = (): Promise<void> => pause(clock, random.integer(TIMELINE_MS.min, TIMELINE_MS.max));
    let buyers = this.#startBuyers();
    await pause(clock, random.integer(0, BACKUP_AFTER_MS_MAX));
    for (const id of this.#acknowledged) this.#kept.add(id);
    // Without this burst, a backup would rarely find an entry in a mailbox.
    for (const id of WALLETS) void world.violations.watch(this.#buy(id, random.integer(0, 1)));
    const backup = await world.backUp();
    this.#purchases = [];
    for (let left = random.integer(1, 2); left > 0; left--) {
      await proceed();
      this.#isBuying = false;
      await world.restore(backup, () => this.#beginTimeline());
      await buyers;
      buyers = this.#startBuyers();
    }
    await proceed();
    this.#isBuying = false;
    await buyers;
    for (const id of this.#acknowledged) this.#kept.add(id);
  }

  /** @throws Violation if an invariant does not hold once the wallets have had time to become idle. */
  async check(): Promise<void> {
    const { clock } = this;
    for (const untilMs = clock.now() + PATIENCE_MS; ; await pause(clock, POLL_MS)) {
      const wallets = await Promise.all(
        WALLETS.map((id) => this.client.get('wallet', id).getSnapshot(NO_TIMEOUT)),
      );
      const busy = WALLETS.filter((_, index) => wallets[index]!.value !== 'idle');
      if (busy.length > 0 && clock.now() < untilMs) continue;
      return assertInvariants(RESTORE_INVARIANTS, {
        runs: this.#runs,
        queuedBehind: this.#queuedBehind,
        kept: this.#kept,
        lost: this.#lost,
        logged: wallets.flatMap(({ context }) => context.log),
        busy,
        isLive: this.world.settings.liveRestores,
      });
    }
  }

  /** Called while the disks hold exactly the backup. */
  #beginTimeline(): void {
    this.timeline += 1;
    // A client that keeps running may repeat a purchase in the new timeline.
    if (!this.world.settings.liveRestores) for (const id of this.#purchases) this.#lost.add(id);
    this.#purchases = [];
    this.#acknowledged = [];
    for (const { context, hasMail } of this.world.storedCopies()[0]!) {
      const invocation = (context as WalletContext | undefined)?.invocation;
      if (hasMail && invocation !== undefined) this.#queuedBehind.add(invocation.purchase.id);
    }
  }

  get #ignoreRejection(): (error: unknown) => undefined {
    return this.world.settings.liveRestores ? ignoreLiveRejection : ignoreRejection;
  }

  #startBuyers(): Promise<unknown> {
    this.#isBuying = true;
    return this.world.violations.watch(Promise.all(WALLETS.map((id) => this.#keepBuying(id))));
  }

  async #keepBuying(wallet: string): Promise<void> {
    const { random } = this;
    await this.client
      .start('wallet', { id: wallet, input: this.runName, ...NO_TIMEOUT })
      .catch(this.#ignoreRejection);
    for (let left = PURCHASES_MAX; left > 0; left--) {
      await pause(this.clock, random.integer(0, PAUSE_MS_MAX));
      if (!this.#isBuying) return;
      await this.#buy(wallet, random.integer(0, STEP_MS_MAX));
    }
  }

  async #buy(wallet: string, ms: number): Promise<void> {
    const id = `purchase-${++this.#lastPurchase}`;
    const acknowledged = this.#acknowledged;
    this.#purchases.push(id);
    await this.client
      .get('wallet', wallet)
      .send({ type: 'buy', purchase: { id, ms } }, NO_TIMEOUT)
      .then(() => acknowledged.push(id), this.#ignoreRejection);
  }
}
