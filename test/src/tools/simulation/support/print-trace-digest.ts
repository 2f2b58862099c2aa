import { createHash } from 'node:crypto';
import type { SimulatedProtocolName } from '../../../../../src/tools/built-in-protocols.ts';
import { traceOf } from './trace-of.ts';

// Prints the SHA-256 digest of the trace for the protocol and seed in its arguments. A test runs this as a
// child process.
const [, , protocol, seed] = process.argv;
const lines = await traceOf(protocol as SimulatedProtocolName, Number(seed));
process.stdout.write(createHash('sha256').update(lines.join('\n')).digest('hex'));
