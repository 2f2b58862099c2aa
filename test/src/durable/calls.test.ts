import { defineCalls } from './calls.ts';
import { describeModes, MODES } from './harness.ts';

describeModes('calls to actors', MODES, {}, defineCalls);
