import { checkOptions, optionsOf, required } from '../../../actors/support/options.ts';
import { TEST_RULES } from './options.ts';
import { TestWorld } from './test-world.ts';
import type {
  AnyTestOptions,
  ReplicatedTestSystem,
  ReplicatedTestSystemOptions,
  TestSystem,
  TestSystemOptions,
} from './types.ts';

const OPTIONS = required(optionsOf(TEST_RULES));

/**
 * Starts a durable actor system in the calling thread, on virtual time and simulated disks. With `replicate`, the
 * system has several simulated nodes. Machines can use spies and closures.
 *
 * A call takes no virtual time. Time moves in `advance`, and while the test awaits a call that cannot complete
 * otherwise, up to the timeout of that call.
 *
 * @throws BadOptionError if an option is invalid.
 * @throws ProvideFailedError if the module's `provide` throws, or an implementation has an unknown name.
 *
 * @example
 * await using system = await createTestSystem({ machines, replicate: { protocol: 'raft', nodes: 3 } });
 * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 * await system.cluster.crash(0); // the leader
 * await order.send({ type: 'pay', card: '4242' });
 */
export function createTestSystem<Module extends object>(
  options: ReplicatedTestSystemOptions<Module>,
): Promise<ReplicatedTestSystem<Module>>;
/**
 * Starts a durable actor system in the calling thread, on virtual time and simulated disks. It runs the same
 * code as `createActorSystem`, but needs no threads, files or loader, so machines can use spies and closures.
 *
 * A call takes no virtual time, and resolves once the actors have nothing left to do at the current time.
 * Time moves in `advance`, and while the test awaits a call that cannot complete otherwise, such as `waitFor`,
 * up to the timeout of that call.
 *
 * Unlike in a real system, uncaught errors go to the test runner, and `hungMs` has no effect.
 *
 * @throws BadOptionError if an option is invalid.
 * @throws ProvideFailedError if the module's `provide` throws, or an implementation has an unknown name.
 *
 * @example
 * const charge = fromPromise(async () => 'receipt');
 * await using system = await createTestSystem({ machines, provide: { order: { actors: { charge } } } });
 * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 * await system.advance(30 * DAY_MS);
 * console.log((await order.getSnapshot()).value); // expired
 */
export function createTestSystem<Module extends object>(
  options: TestSystemOptions<Module>,
): Promise<TestSystem<Module>>;
export async function createTestSystem(options: object): Promise<unknown> {
  checkOptions(OPTIONS, options);
  return new TestWorld(options as AnyTestOptions).open();
}
