// Preloaded into a process, this puts the wall clock of all its threads one hour ahead.
const { now } = Date;
Date.now = () => now() + 3_600_000;
