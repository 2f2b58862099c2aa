import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { order as first } from './faulty-machines.ts';

export { provide } from './faulty-machines.ts';

export const order = fromSteps(() => 'new', {
  version: '3',
  previous: [first, fromSteps(() => 'unused', { version: '2' })],
});
