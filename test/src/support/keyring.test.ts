import { createDecipheriv, hkdfSync } from 'node:crypto';
import { inspect } from 'node:util';
import { expect } from 'chai';
import { checkedEncryption, Keyring } from '../../../src/support/keyring.ts';
import { thrownBy } from '../../errors.ts';
import fc from '../../fast-check.ts';

const [K1, K2] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64')) as [string, string];
const ringOf = (keys: Record<string, string>, current?: string) => new Keyring({ keys, current });
const decrypt = (keyring: Keyring, value: Uint8Array, context = 'here', mayBePlain = false) =>
  Buffer.from(keyring.decrypt(value, context, mayBePlain, () => 'the value'));
const TEXT = Buffer.from('secret');

describe('Keyring', () => {
  it('writes the documented format: AES-256-GCM under a subkey from HKDF, with the counter as nonce', () => {
    const keyring = ringOf({ k1: K1 }, 'k1');
    keyring.encrypt(TEXT, 'here');
    const value = Buffer.from(keyring.encrypt(TEXT, 'here'));
    expect(value.subarray(0, 6).toString('hex')).to.equal('c1c1c1026b31');
    expect(value.readUInt32BE(22)).to.equal(1);
    const key = hkdfSync('sha256', Buffer.from(K1, 'base64'), value.subarray(6, 22), 'synod subkey', 32);
    const nonce = Buffer.concat([value.subarray(22, 26), Buffer.alloc(8)]);
    const decipher = createDecipheriv('aes-256-gcm', Buffer.from(key), nonce);
    decipher.setAAD(Buffer.from('here')).setAuthTag(value.subarray(-16));
    expect(Buffer.concat([decipher.update(value.subarray(26, -16)), decipher.final()])).to.deep.equal(TEXT);
  });

  it('never repeats a nonce under one subkey, also across keyrings and between decryptions', () => {
    const keyrings = [ringOf({ k1: K1 }, 'k1'), ringOf({ k1: K1 }, 'k1')];
    const first = keyrings[0]!.encrypt(TEXT, 'here');
    const headers = new Set<string>();
    for (let count = 0; count < 100; count++) {
      const keyring = keyrings[count % 2]!;
      decrypt(keyring, first);
      headers.add(Buffer.from(keyring.encrypt(TEXT, 'here')).toString('hex', 6, 26));
    }
    expect(headers.size).to.equal(100);
  });

  it('returns every value, and detects every changed, missing or added byte, and another context', async () => {
    const [writer, reader] = [ringOf({ k1: K1 }, 'k1'), ringOf({ k1: K1, k2: K2 }, 'k2')];
    const property = fc.property(
      fc.uint8Array(),
      fc.nat(),
      fc.integer({ min: 1, max: 255 }),
      (plain, at, bits) => {
        const value = Buffer.from(writer.encrypt(plain, 'here'));
        expect(decrypt(reader, value)).to.deep.equal(Buffer.from(plain));
        const position = at % value.length;
        const flipped = value.map((byte, index) => (index === position ? byte ^ bits : byte));
        for (const altered of [flipped, value.subarray(0, position), Buffer.concat([value, Buffer.of(bits)])])
          expect(thrownBy(() => decrypt(reader, altered)).code).to.match(
            /^SYNOD_(DECRYPTION_FAILED|ENCRYPTION_KEY)$/,
          );
        expect(thrownBy(() => decrypt(reader, value, 'there')).code).to.equal('SYNOD_DECRYPTION_FAILED');
      },
    );
    await fc.assert(property, { numRuns: 300 });
  });

  it('names a missing or wrong key, and accepts a plain value only on request', () => {
    const value = ringOf({ k1: K1 }, 'k1').encrypt(TEXT, 'here');
    expect(thrownBy(() => decrypt(ringOf({ k2: K2 }), value)).message).to.contain('needs the key "k1"');
    expect(thrownBy(() => decrypt(ringOf({ k1: K2 }), value)).message).to.contain('the key "k1" is wrong');
    expect(thrownBy(() => decrypt(ringOf({ k1: K1 }), TEXT)).message).to.contain('is not encrypted');
    expect(decrypt(ringOf({ k1: K1 }), TEXT, 'here', true)).to.deep.equal(TEXT);
    expect(ringOf({ k1: K1 }).encrypt(TEXT, 'here')).to.equal(TEXT);
  });

  it('rejects invalid options without showing a key', () => {
    const invalid = [
      K1,
      { k1: K1 },
      { keys: K1 },
      { keys: [K1] },
      { keys: {} },
      { keys: { [K1]: 'k1' } },
      { keys: { k1: undefined } },
      { keys: { k1: K1.slice(4) } },
      { keys: { k1: Buffer.from(K1, 'base64').toString('hex') } },
      { keys: { k1: K1 }, current: K1 },
      { keys: { k1: K1 }, curent: 'k1' },
    ];
    for (const options of invalid) {
      const error = thrownBy(() => checkedEncryption(options, 'encryption'));
      expect(error.code).to.equal('SYNOD_BAD_OPTION');
      expect(inspect(error, { showHidden: true })).not.to.contain(K1.slice(4, 20));
    }
    expect(inspect(ringOf({ k1: K1 }, 'k1'), { showHidden: true })).not.to.match(/AQEB|01 01/);
  });
});
