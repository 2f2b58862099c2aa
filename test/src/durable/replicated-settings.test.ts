import { expect } from 'chai';
import { checkOption } from '../../../actors/support/options.ts';
import {
  REPLICATE_RULE,
  settingsInProcess,
} from '../../../src/durable/backends/replicated/start-replicated.ts';

const DEFAULTS = { heartbeatMs: 50, electionTimeoutMs: 500, electionSpreadMs: 250, quorumTimeoutMs: 1000 };

const optionsWith = (settings: object) => ({ protocol: 'raft', nodes: 3, settings }) as const;
const checking = (settings: object) => () => checkOption(REPLICATE_RULE, optionsWith(settings), 'replicate');

describe('the settings of a replicated actor system', () => {
  it('keep the other defaults when one timeout is set', () => {
    for (const [name, ms] of Object.entries(DEFAULTS)) {
      expect(settingsInProcess(optionsWith({ [name]: 2 * ms }))).to.deep.equal({
        ...DEFAULTS,
        [name]: 2 * ms,
      });
      expect(settingsInProcess(optionsWith({ [name]: undefined }))).to.deep.equal(DEFAULTS);
    }
  });

  it('shorten the default heartbeat interval to fit a short timeout', () => {
    for (const name of ['electionTimeoutMs', 'quorumTimeoutMs'])
      expect(settingsInProcess(optionsWith({ [name]: 40 }))).to.include({ heartbeatMs: 12 });
  });

  it('are validated together with the defaults that apply', () => {
    expect(checking({ heartbeatMs: 200 })).not.to.throw();
    expect(checking({ heartbeatMs: 500 })).to.throw(/replicate\.settings\.heartbeatMs/);
    expect(checking({ electionTimeoutMs: 'long' })).to.throw(/replicate\.settings\.electionTimeoutMs/);
  });
});
