import { median } from './figures.ts';
import { OPERATION_KINDS, type RatedOperation } from './operations/operations.ts';

/** The rates of one operation in rounds that alternated with those of other operations. */
export interface RateSeries {
  readonly protocol: string;
  readonly operation: RatedOperation;
  readonly valueBytes: number | undefined;
  readonly rates: readonly number[];
}

/** Each ratio is the median of the ratios within the rounds, and is set only if both of its rates were measured. */
export interface Ratios {
  /** For an operation that mainly writes: its rate divided by that of `write` with the smallest values, on the same system. */
  readonly writeRatio?: number;
  /** The same for an operation that mainly reads, and `read`. */
  readonly readRatio?: number;
  /** The rate divided by that of the peer system, for the same operation and value size. */
  readonly peerRatio?: number;
}

/** Compares a series with the others. The first of `all` belongs to Synod, and any other system is the peer. */
export function ratiosOf(series: RateSeries, all: readonly RateSeries[]): Ratios {
  const { protocol, operation, valueBytes } = series;
  const { baseline } = OPERATION_KINDS[operation];
  const [smallest] = all
    .filter((other) => other.protocol === protocol && other.operation === baseline)
    .toSorted((a, b) => a.valueBytes! - b.valueBytes!);
  const peer = all
    .filter((other) => other.protocol !== all[0]!.protocol)
    .find((other) => other.operation === operation && other.valueBytes === valueBytes);
  const ratio = (name: keyof Ratios, other: RateSeries | undefined): Ratios => {
    if (other === undefined || other === series) return {};
    const middle = median(series.rates.map((rate, round) => rate / other.rates[round]!));
    // A lock can be ten thousand times slower than a write, so keep digits instead of decimals.
    return Number.isFinite(middle) ? { [name]: Number(middle.toPrecision(3)) } : {};
  };
  return { ...ratio(`${baseline}Ratio`, smallest), ...ratio('peerRatio', peer) };
}
