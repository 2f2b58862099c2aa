/* Needed by the data of format 8 and later, whose actor records have no field of their own for a pause. */

/** The restart time in the stored record of a paused actor. */
export const PAUSED_RESTART_MS: number = 2 ** 52;
