import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { HttpOperator } from '../../../../src/tools/inspector/api/http-operator.ts';
import { rejectionOf } from '../../../errors.ts';

describe('the command line with a console behind a login', () => {
  for (const status of [302, 401])
    it(`explains the status ${status}, and sends the credentials of the URL`, async () => {
      await using server = createServer(({ headers }, response) =>
        response
          .writeHead(headers.authorization === `Basic ${btoa('admin:secret')}` ? 200 : status)
          .end('{"total":3}'),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const urlWith = (password: string) =>
        new URL(`http://admin:${password}@127.0.0.1:${(server.address() as AddressInfo).port}/admin/jobs`);
      using stranger = new HttpOperator(urlWith('guess'));
      using admin = new HttpOperator(urlWith('secret'));
      expect((await rejectionOf(stranger.count({}))).message)
        .to.include('require a login')
        .and.include('not accepted the user and the password')
        .and.not.include('guess');
      using anonymous = new HttpOperator(new URL('/admin/jobs', urlWith('').origin));
      expect((await rejectionOf(anonymous.count({}))).message).to.include('put USER:PASSWORD@ in the URL');
      expect(await admin.count({})).to.deep.equal({ total: 3 });
    });
});
