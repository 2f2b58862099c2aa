import type { AnyStateMachine } from 'xstate';
import type { MemoryDisk } from '../../../../actors/storage/memory-journal.ts';
import type { TestSystem, TestSystemOptions } from '../../../../src/durable/testing/index.ts';
import { TestWorld } from '../../../../src/durable/testing/test-world.ts';

type Machines = Record<string, AnyStateMachine>;

/** Opens a durable test system with one thread, and exposes its disk. */
export async function openWithDisk(
  options: TestSystemOptions<Machines>,
): Promise<{ system: TestSystem<Machines>; world: TestWorld; disk: MemoryDisk }> {
  const world = new TestWorld({ onActorFailed: () => {}, ...options } as never);
  const system = (await world.open()) as TestSystem<Machines>;
  return { system, world, disk: world.host.diskOf('0') };
}

/** Returns the number of records in each table that has any. */
export function tableSizesOf(disk: MemoryDisk): Record<string, number> {
  const sizes: Record<string, number> = {};
  for (const { key } of disk.records.from('')) sizes[key[0]!] = (sizes[key[0]!] ?? 0) + 1;
  return sizes;
}
