import { fromMachine } from 'synod';
import { note } from './shop-machines.ts';

export const notes = fromMachine(note, { name: 'notes', module: import.meta.url });
