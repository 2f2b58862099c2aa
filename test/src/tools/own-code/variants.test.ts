import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { SIMULATED_PROTOCOLS } from '../../../../src/protocols/index.ts';
import type { BuiltInProtocol } from '../../../../src/protocols/shared/built-in-protocol.ts';
import { defineVariant, type VariantDefinition } from '../../../../src/protocols/variants/define-variant.ts';
import {
  CLUSTER_PROTOCOL_NAMES,
  type ClusterProtocolName,
} from '../../../../src/tools/built-in-protocols.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { callEach, Violation } from '../../../../src/tools/simulation/violation.ts';
import { ViolationRecorder } from '../../../../src/tools/simulation/watch/violation-recorder.ts';
import { rejectionOf, thrownBy } from '../../../errors.ts';
import { filesUnder, ROOT } from '../../../files.ts';

const textOf = (file: string): string => readFileSync(new URL(file, ROOT), 'utf8');
const MANUAL = textOf('docs/protocols/variants.md');
const variableOf = (name: ClusterProtocolName) => (SIMULATED_PROTOCOLS[name] as BuiltInProtocol).variable;
const run = (definition: Omit<VariantDefinition, 'name'>, nodes = 3) =>
  experiment({ protocol: defineVariant({ name: 'v', ...definition }), seed: 1, nodes, faultPhaseMs: 50 });

describe('a variant', () => {
  const mistakes: readonly (readonly [Partial<VariantDefinition>, string])[] = [
    [{ roles: { aceptor: {} } }, 'roles: the protocol has no role "aceptor". Did you mean "acceptor"?'],
    [
      { roles: { acceptor: { guards: { accept: () => true } } } },
      'the acceptor has no replaceable guard "accept"',
    ],
    [
      { roles: { acceptor: { actions: { acept() {} } } } },
      'no replaceable action "acept". Did you mean "accept"?',
    ],
    [{ roles: { scout: { actions: { gather() {} } } } }, 'the scout has no replaceable action "gather"'],
    [{ roles: { acceptor: { guard: {} } as never } }, 'guards'],
    [{ invariants: { linearizable: false } }, 'cannot turn off "linearizable". Use one of: ballots'],
    [{ invariants: { 'one batch per slot': true as never } }, 'a function, or false'],
    [{ quorums: { phase1: 4, phase2: 2 } }, 'nodes: expected at least 4'],
    [{ of: 'raft', nodes: 5, quorums: { phase1: 4, phase2: 2 } }, "of: expected 'paxos'"],
  ];
  for (const [definition, problem] of mistakes)
    it(`is rejected with: ${problem}`, () => {
      const { code, message } = thrownBy(() => defineVariant({ name: 'v', of: 'paxos', ...definition }));
      expect([code, message]).to.satisfy(
        () => /^SYNOD_(BAD|UNKNOWN)_OPTION$/.test(code!) && message.includes(problem),
        message,
      );
    });

  it('can replace each rule that the manual lists', () => {
    const rows = [...MANUAL.matchAll(/^\| `(\w+)` \| `(\w+)` \| (guard|action) `(\w+)`/gm)];
    expect(rows).to.have.length.above(10);
    for (const [, of, role, kind, rule] of rows)
      defineVariant({
        name: 'v',
        of: of as 'raft',
        roles: { [role!]: { [`${kind}s`]: { [rule!]: () => true } } },
      });
  });

  for (const name of CLUSTER_PROTOCOL_NAMES) {
    it(`of ${name} can turn off the invariants that the manual lists, which all exist`, () => {
      const { invariants } = variableOf(name);
      expect(MANUAL).to.include(`| \`${name}\` | ${invariants.map((one) => `\`${one}\``).join(', ')} |`);
      const checks = filesUnder('src/protocols')
        .filter((file) => !file.endsWith('definition.ts'))
        .map(textOf)
        .join();
      expect(invariants.filter((invariant) => !checks.includes(`'${invariant}'`))).to.deep.equal([]);
    });

    it(`of ${name} whose replacements call the originals has the run of the protocol itself`, async () => {
      let calls = 0;
      const passOn = (rules: object) =>
        Object.fromEntries(
          Object.entries(rules)
            .filter(([, rule]) => !('resolve' in rule || 'check' in rule))
            .map(([rule]) => [rule, (_: unknown, original: () => never) => ++calls && original()]),
        );
      const roles = Object.entries(variableOf(name).roles).map(([role, { implementations }]) => [
        role,
        { guards: passOn(implementations.guards), actions: passOn(implementations.actions) },
      ]);
      const plain = await experiment({
        protocol: SIMULATED_PROTOCOLS[name],
        seed: 1,
        nodes: 3,
        faultPhaseMs: 50,
      });
      expect(await run({ of: name, roles: Object.fromEntries(roles) })).to.deep.equal(plain);
      expect(calls).to.be.above(100);
    });
  }

  const hasty = { of: 'paxos', roles: { commander: { guards: { completesMajority: () => true } } } } as const;
  const invariantOf = async (definition: Omit<VariantDefinition, 'name'>) =>
    (await rejectionOf<Violation>(run(definition))).invariant;

  it('keeps the invariants, and reaches the next one if the first is turned off', async () => {
    expect(await invariantOf(hasty)).to.equal('decisions have votes');
    expect(await invariantOf({ ...hasty, invariants: { 'decisions have votes': false } })).to.equal(
      'one batch per slot',
    );
  });

  it('checks a replaced invariant instead of the built-in one, and an added one', async () => {
    const replaced = run({
      ...hasty,
      invariants: { 'decisions have votes': ({ actors }) => actors('scout').length === 0 },
    });
    expect((await rejectionOf(replaced)).message).to.equal(
      'decisions have votes: the invariant returned false',
    );
    const isIdle = ({ context }: { context: { term: number } }) => context.term === 0;
    const invariants = {
      'no term begins': ({ actors }: { actors: (role: string) => never[] }) => actors('server').every(isIdle),
    };
    expect(await invariantOf({ of: 'raft', invariants })).to.equal('no term begins');
  });

  it('with quorums refuses a cluster that is smaller than one of them', async () => {
    const running = run({ of: 'paxos', nodes: 5, quorums: { phase1: 4, phase2: 2 } });
    expect((await rejectionOf(running)).message).to.include('at least 4 nodes');
  });

  it('notifies every check of an event, and records the first violation that is not turned off', () => {
    const recorder = new ViolationRecorder();
    recorder.off = new Set(['a', 'b']);
    const notified: string[] = [];
    const fail = (name: string): void => {
      notified.push(name);
      throw new Violation(name, 'fails');
    };
    recorder.runCheck(() => callEach(['a', 'b'], fail));
    expect(recorder.hasViolation).to.equal(false);
    recorder.runCheck(() => callEach([['a'], ['b', 'c', 'd']], (names) => callEach(names, fail)));
    expect(notified.join('')).to.equal('ababcd');
    expect(thrownBy(() => recorder.throwFirst()).message).to.equal('c: fails');
  });
});
