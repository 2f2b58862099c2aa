import { expect } from 'chai';
import { createActorSystem } from 'synod';
import type { CodedError } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { temporaryPaths } from '../harness.ts';

describe('a replicated system in one process', () => {
  const newPath = temporaryPaths();

  it('suspects no actor, however often its leader crashes', async () => {
    const codes: unknown[] = [];
    await using system = await createActorSystem<typeof import('./machines.ts')>({
      machines: moduleBeside('./machines', import.meta.url),
      dataDir: newPath(),
      replicate: { protocol: 'raft', nodes: 1 },
      onWarning: ({ code }: CodedError) => void codes.push(code),
    });
    const patient = await system.start('patient', { id: '0', ...PATIENT });
    await patient.send({ type: 'wait' }, PATIENT);
    for (let crashes = 0; crashes < 5; crashes++) {
      await system.cluster!.crash(0);
      await system.cluster!.restart(0);
      await patient.getSnapshot(PATIENT);
    }
    expect(codes).to.not.include('SYNOD_ACTOR_SUSPECTED');
  });
});
