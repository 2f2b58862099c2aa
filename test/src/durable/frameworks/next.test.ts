import { expect } from 'chai';
import { withSynod } from 'synod/next';

describe('withSynod', () => {
  const settingsOf = (phase: string) => ({ env: { phase }, serverExternalPackages: ['sharp'] });
  const EXPECTED = { env: { phase: 'build' }, serverExternalPackages: ['sharp', 'synod'] };

  it('extends the result of a configuration that is a function or a promise', async () => {
    expect(withSynod(settingsOf)('build')).to.deep.include(EXPECTED);
    expect(await withSynod(async (phase: string) => settingsOf(phase))('build')).to.deep.include(EXPECTED);
    expect(await withSynod(Promise.resolve(settingsOf('build')))).to.deep.include(EXPECTED);
  });
});
