import { expect } from 'chai';
import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { type Body, fails, recorder, started } from './harness.ts';

/** Deploys the given text of a function to a run that has charged, and that waits for an event. */
async function deployed(text: string, results: Record<string, unknown[]> = {}) {
  const { ran, does } = recorder();
  const run = await started(async ({ step, receive }) => {
    await step('charge', () => 'paid');
    await receive('wait', { type: 'go' });
  });
  const code = (name: string) => () => does(name, results[name]?.shift() ?? 'ok')();
  const ask = (step: (name: string, code: unknown) => unknown) => step('screen', code('screen'));
  const source = `return async ({ step, sleep, receive }) => { ${text.replaceAll('REST', "await step('charge', code('charge')); await receive('wait', { type: 'go' });")} }`;
  await run.system.deploy({
    machines: { run: fromSteps(new Function('code', 'fails', 'ask', source)(code, fails, ask)) },
  });
  await run.system.advance(60_000);
  const { isStranded } = await run.actor.describe();
  return {
    ...run,
    ran,
    outcome: [isStranded ? 'stranded' : (await run.actor.describe()).value, ...ran].join(' '),
  };
}

const SCREEN = "await step('screen', code('screen'))";

describe('a deploy without `strictDeploys`', () => {
  const cases: Record<string, [text: string, outcome: string, results?: Record<string, unknown[]>]> = {
    'runs two inserted steps': [`${SCREEN}; await step('log', code('log')); REST`, 'wait screen log'],
    'runs an inserted check': [`if ((${SCREEN}) !== 'ok') return; REST`, 'wait screen'],
    'runs an inserted check in a helper': [`if ((await ask(step)) !== 'ok') return; REST`, 'wait screen'],
    'runs two inserted checks': [
      `if ((${SCREEN}) !== 'ok') return; const b = await step('b', code('b')); if (b !== 'ok') return; REST`,
      'wait screen b',
    ],
    'runs all rounds of an inserted polling loop': [
      `while ((${SCREEN}) !== 'ok') await sleep('poll', 1000); REST`,
      'wait screen screen screen',
      { screen: ['no', 'no'] },
    ],
    'runs inserted steps beside an inserted wait that never ends': [
      `receive('cancel', { type: 'cancel' }); ${SCREEN}; await step('log', code('log')); REST`,
      'wait screen log',
    ],
    'ignores a rejection that only a made-up result causes': [
      `const check = (async () => { if ((${SCREEN}) !== 'ok') throw new Error('no'); })(); await step('log', code('log')); REST await check;`,
      'wait screen log',
    ],
    'strands a run whose real result would end it': [
      `if ((${SCREEN}) !== 'ok') return; REST`,
      'stranded screen',
      { screen: ['no'] },
    ],
    'strands a run whose real result leads to another step': [
      `if ((${SCREEN}) !== 'ok') { const refund = await step('refund', code('refund')); return refund.id; } REST`,
      'stranded screen',
      { screen: ['no'] },
    ],
    'strands a run whose inserted step fails': [
      `try { await step('screen', fails('down')); REST } catch { await step('refund', code('refund')); }`,
      'stranded',
    ],
    'strands a run whose stored step is named only in a comment and a log': [
      `if ((${SCREEN}) !== 'ok') return; /* step('charge') */ String('charge'); await receive('wait', { type: 'go' });`,
      'stranded',
    ],
    'strands a run whose stored step is called only before the new one': [
      `if (false) { REST } if ((${SCREEN}) !== 'ok') return;`,
      'stranded',
    ],
    'strands a run if the result of the new step is not used': [`${SCREEN}; if (false) { REST }`, 'stranded'],
    'strands a run whose step has only gained an id': [
      `if ((await step('charge', code('charge'), { id: 1 })) !== 'ok') return; if (false) { REST }`,
      'stranded',
    ],
    'strands a run whose wait may have been replaced': [
      `const event = await receive('other', { type: 'go' }); if (event.type !== 'ok') return; REST`,
      'stranded',
    ],
  };
  for (const [title, [text, outcome, results]] of Object.entries(cases))
    it(title, async () => {
      expect((await deployed(text, results)).outcome).to.equal(outcome);
    });

  it('stays stranded after a crash, even if it has missed only completed steps', async () => {
    const body =
      (screens: boolean): Body =>
      async ({ step, receive }) => {
        const wait = receive('wait', { type: 'go' });
        if (!screens || (await step('screen', () => false))) await step('charge', () => 'paid');
        await wait;
      };
    const { system, deploy, whyStranded } = await started(body(false));
    await deploy(body(true));
    await system.crash();
    expect(await whyStranded()).to.contain("stored step 'charge'");
  });

  for (const [title, text] of Object.entries({
    'a guess': `${SCREEN}; REST`,
    'a completed step that is no longer reached': "await receive('wait', { type: 'go' });",
  }))
    it(`warns once of ${title}, and names \`strictDeploys\``, async () => {
      const { system, warnings } = await deployed(text);
      await system.crash();
      await system.advance(0);
      expect(warnings.map(({ code }) => code)).to.deep.equal(['SYNOD_STEPS_CHANGED']);
      expect(warnings[0].message).to.contain("'charge'").and.contain('strictDeploys');
    });
});
