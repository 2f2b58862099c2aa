import { fromMachine } from 'synod/actor';
import { order, schemas } from './machines.ts';

export const orders = fromMachine(order, { name: 'orders', module: import.meta.url, schemas: schemas.order });
