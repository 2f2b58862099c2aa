/** Makes every shard of the tests reject a read that it has not announced. See `ReadCheck`. */
process.env.SYNOD_CHECK_READS = '1';
