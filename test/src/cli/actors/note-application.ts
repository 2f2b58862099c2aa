import { fromMachine } from 'synod';
import { attributes, note } from './shop-machines.ts';

export const notes = fromMachine(note, {
  name: 'notes',
  module: import.meta.url,
  attributes: attributes.note,
});
