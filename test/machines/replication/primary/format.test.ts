import { expect } from 'chai';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { formatOperation } from '../../../../machines/replication/primary/journal-operations.ts';
import { Proposals } from '../../../../machines/replication/primary/proposals.ts';
import { replicatedProgram } from '../../../../machines/replication/primary/replicated-program.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { decodeChunk, encodeChunk } from '../../../../machines/replication/sessions/command.ts';
import { applyNext, openChunk } from '../counter.ts';

const application = replicatedProgram({
  name: 'program',
  module: import.meta.url,
  program: () => ({ roles: {}, start: [] }),
  query() {},
});

function replica() {
  const journal = new MemoryJournal();
  const disk = { format: 0 };
  const state = new ReplicatedState(journal, [application], (format) => {
    disk.format = Math.max(disk.format, format);
  });
  return { journal, disk, state };
}

describe('the format that a replicated program raises', () => {
  it('reaches the disk of a replica when that applies it, or before it stores a snapshot', () => {
    const [source, target] = [replica(), replica()];
    const operations = [['begin'], formatOperation(1, 11)].map(
      (operation) => ['program', operation] as const,
    );
    applyNext(source.state, openChunk());
    expect(source.disk.format).to.equal(0);
    applyNext(
      source.state,
      encodeChunk({ kind: 'operations', session: 1, first: 1, acknowledged: 0, operations }),
    );
    expect(source.disk.format).to.equal(11);
    source.journal.commit(source.state.takeDirty()!, () => {});
    using snapshot = source.state.openSnapshot();
    target.state.beginInstall(snapshot.index);
    target.state.install(snapshot.read(null, 1024));
    expect(target.disk.format).to.equal(11);
  });

  it('is applied before any later operation is proposed', () => {
    const proposals = new Proposals('0/replica', { kind: 'open', nonce: 'nonce' });
    const sent = (): unknown[] =>
      proposals.send().flatMap((effect) => {
        const chunk = decodeChunk((effect as unknown as { message: { chunk: Uint8Array } }).message.chunk);
        return chunk.kind === 'operations' ? chunk.operations.map(([, operation]) => operation) : [];
      });
    proposals.receive({ kind: 'opened', nonce: 'nonce', session: 1 });
    proposals.addBarrier(['program', 'format'], () => {});
    proposals.add(['program', 'data'], () => {});
    expect(sent()).to.deep.equal(['format']);
    proposals.receive({ kind: 'results', session: 1, first: 1, results: [true] });
    expect(sent()).to.deep.equal(['data']);
  });
});
