export { isLimited } from './limiter-messages.ts';
