/* A release of faulty-machines.ts whose `order` blocks its thread before it reaches a stored step. */
import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { hang } from '../../../hang.ts';

export const order = fromSteps(() => hang());

export const provide = () => ({});
