import { defineCalls } from '../calls.ts';
import { describeModes } from '../harness.ts';

describeModes('calls to actors', ['postgres'], {}, defineCalls);
