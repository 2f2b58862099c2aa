/* Prints the compiled quick tests that CI repeats on another version of Node.js. */
import { compiledOf } from '../files.ts';
import { dependsOnRuntime, filesOf } from './lanes.ts';

console.log(filesOf('quick').filter(dependsOnRuntime).map(compiledOf).join('\n'));
