/** Smaller buffers are cheaper to leave to the garbage collector. */
const RELEASED_BYTES_MIN = 16 * 1024;

/**
 * Immediately frees the whole underlying buffer if it is large. The garbage collector would let about 64 MiB
 * of buffers accumulate on each thread.
 *
 * The caller must own the buffer, and must not use it again. The results of `Buffer.concat`, `Buffer.from` and
 * `Buffer.allocUnsafe` do not qualify: they may be parts of a shared pool.
 */
export function releaseBytes({ buffer }: Uint8Array): void {
  if (buffer.byteLength >= RELEASED_BYTES_MIN) (buffer as ArrayBuffer).transfer(0);
}
