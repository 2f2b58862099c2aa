import bundle from 'elkjs/lib/elk.bundled.js';
import type { ELK } from 'elkjs/lib/elk-api.js';

/*
 * This module is built into a file of its own, because the engine is large, has its own license, and is
 * shared by the page and `synod chart`.
 */

// The package declares an ES default export, but assigns the class to `module.exports`.
export const elk: ELK = new (bundle as unknown as new () => ELK)();
