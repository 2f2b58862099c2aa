import { defineProtocol } from 'synod/simulation';
import { protocol as commit } from '../../../../../fixtures/protocols/three-phase-commit.ts';

export const protocol = defineProtocol({ ...commit.definition, keepsDone: ['coordinator'] });
