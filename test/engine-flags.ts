/*
 * Settings that make the processes of the slow tests cheaper. The defaults suit a process that runs for days in little
 * memory. Mocha's processes in the quick suite, the tutorial and the commands in the docs keep the default flags.
 */

export const ENGINE_FLAGS = [
  // The optimizing compiler would take a third of the time, for code that soon stops running.
  '--invocation-count-for-turbofan=100000',
  '--max-inlined-bytecode-size-cumulative=200',
  // Each thread would collect its heap several times while it loads its modules. The limits of heaps still apply.
  '--min-semi-space-size=8',
  '--initial-old-space-size=64',
  // No core is idle, so helper threads only add the cost of coordinating them.
  '--single-threaded-gc',
];

/** The flags for simulations. The last value of a flag applies. */
export const SIMULATION_FLAGS = [
  ...ENGINE_FLAGS,
  // A simulation repeats the same code on one thread, so optimizing it pays sooner.
  '--invocation-count-for-turbofan=10000',
  // Fewer and longer pauses cost less, and virtual time does not notice them.
  '--min-semi-space-size=64',
  '--initial-old-space-size=1024',
  '--no-incremental-marking',
  // All objects of a seed die together, which would otherwise discard the code that the next seed needs.
  '--retain-maps-for-n-gc=1000',
  '--no-flush-bytecode',
  '--no-allocation-site-pretenuring',
  '--always-sparkplug',
  '--single-threaded',
];

const MIB = 2 ** 20;

/** Makes glibc's `malloc` keep its memory and use huge pages, because page faults are costly in a virtual machine. */
export const GLIBC_TUNABLES = [
  'glibc.malloc.hugetlb=1',
  `glibc.malloc.top_pad=${16 * MIB}`,
  `glibc.malloc.mmap_threshold=${32 * MIB}`,
  `glibc.malloc.trim_threshold=${256 * MIB}`,
  'glibc.malloc.tcache_count=512',
].join(':');
