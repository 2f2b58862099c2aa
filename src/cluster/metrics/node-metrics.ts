import type { NodeTraffic } from '../../../actors/core/inspection/tally.ts';
import { pause } from '../../../actors/core/world.ts';
import { expiryOf } from '../../../actors/network/tls/certificate-checks.ts';
import { CertificateStore } from '../../../actors/network/tls/certificate-store.ts';
import type { TransportSettings } from '../../../actors/network/transports/open-transport.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import type { FlushTimes } from '../../../actors/storage/disk/flush-times.ts';
import { folderSize } from './folder-size.ts';
import { FLUSH_SECONDS, flushesOf } from './histograms.ts';
import type { NodeState } from './node-state.ts';
import {
  type Counter,
  type Gauge,
  type PrometheusLibrary,
  processMetricsOf,
  type Registry,
} from './prometheus.ts';
import { Sampler } from './sampler.ts';

/** The sources of metrics for a node that runs in this process. */
export interface WatchedNode {
  state(): Promise<NodeState>;
  /**
   * Measures how far the node lags behind its leader. May wait for another host. Absent if the protocol has
   * no log.
   */
  readonly behind?: (() => Promise<number | undefined>) | undefined;
  traffic(): Promise<NodeTraffic | undefined>;
  readonly flushTimes: FlushTimes | undefined;
  /** Undefined if the journal is in memory. */
  readonly dataDir: string | undefined;
  readonly transport: TransportSettings;
}

/** A node whose thread is blocked does not report its traffic; the other metrics are served without it. */
const TRAFFIC_MS_MAX = 1000;

/**
 * Collects a node's metrics in Prometheus format. A scrape reads only local state, and omits unknown values.
 */
export class NodeMetrics implements Disposable {
  readonly registry: Registry;
  readonly #node: WatchedNode;
  readonly #own: Registry;
  readonly #gauges: Readonly<Record<keyof ReturnType<typeof gaugesOf>, Gauge>>;
  readonly #members: Gauge;
  readonly #expiry: Gauge;
  readonly #certificates: CertificateStore | undefined;
  readonly #behind: Sampler | undefined;
  readonly #clientMessages: Counter;
  readonly #framesLost: Counter;

  constructor(library: PrometheusLibrary, node: WatchedNode) {
    const { Registry, Gauge, Counter } = library;
    this.#node = node;
    this.#own = new Registry();
    const registers = [this.#own];
    const gauge = (name: string, help: string) => new Gauge({ name: `synod_${name}`, help, registers });
    this.#gauges = gaugesOf(gauge);
    this.#members = new Gauge({
      name: 'synod_members',
      help: 'Number of cluster members known to the node',
      labelNames: ['kind'],
      registers,
    });
    this.#expiry = new Gauge({
      name: 'synod_certificate_expiry_timestamp_seconds',
      help: "Expiry of the node's certificate (cert) and CA certificate (ca), in Unix seconds",
      labelNames: ['file'],
      registers,
    });
    this.#certificates = certificatesOf(node.transport);
    this.#behind = node.behind && new Sampler(realClock, node.behind);
    this.#clientMessages = new Counter({
      name: 'synod_client_messages_total',
      help: 'Messages sent to clients. One message may contain many responses',
      registers,
    });
    this.#framesLost = new Counter({
      name: 'synod_frames_lost_total',
      help: 'Frames to other nodes and clients that were dropped because the send queue was full',
      registers,
    });
    this.#own.registerMetric({ name: FLUSH_SECONDS, get: async () => flushesOf(node.flushTimes) });
    this.registry = Registry.merge([this.#own, processMetricsOf(library)]);
  }

  async problem(): Promise<string | undefined> {
    const { problem, whyNotReady } = await this.#node.state();
    return whyNotReady ?? problem;
  }

  async text(): Promise<string> {
    const [state, traffic, dataBytes] = await Promise.all([
      this.#node.state(),
      Promise.race([this.#node.traffic(), pause(realClock, TRAFFIC_MS_MAX, false).then(() => undefined)]),
      this.#node.dataDir === undefined ? undefined : folderSize(this.#node.dataDir),
    ]);
    const { problem, leads, term, applied, durable, voters, learners, tombstones } = state;
    const values = {
      serving: Number(problem === undefined),
      leader: leads === undefined ? undefined : Number(leads),
      term,
      applied,
      durable,
      behind: this.#behind && problem === undefined ? (leads ? 0 : this.#behind.latest) : undefined,
      peers: traffic?.peers,
      dataBytes,
      tombstones,
    };
    for (const [name, value] of Object.entries(values)) set(this.#gauges[name as keyof typeof values], value);
    this.#members.reset();
    if (voters !== undefined) this.#members.set({ kind: 'voter' }, voters);
    if (learners !== undefined) this.#members.set({ kind: 'learner' }, learners);
    for (const [file, expiryMs] of Object.entries(expiryOf(this.#certificates?.current() ?? {})))
      this.#expiry.set({ file }, expiryMs / 1000);
    setTotal(this.#clientMessages, traffic?.answers);
    setTotal(this.#framesLost, traffic?.framesLost);
    return this.registry.metrics();
  }

  [Symbol.dispose](): void {
    this.#behind?.[Symbol.dispose]();
  }
}

/**
 * Returns a store that reloads renewed certificates as the node's transport does. Only the transport warns
 * about failed reloads.
 */
function certificatesOf(transport: TransportSettings): CertificateStore | undefined {
  const credentials = transport.kind === 'tcp' ? transport.credentials : transport.tls;
  return credentials && new CertificateStore(credentials, transport.tlsFolder, () => {});
}

function gaugesOf(gauge: (name: string, help: string) => Gauge) {
  return {
    serving: gauge('serving', '1 if the node is the leader or follows a leader, otherwise 0'),
    leader: gauge('is_leader', '1 if the node is the leader, otherwise 0'),
    term: gauge('term', 'Current Raft term or Paxos ballot round of the node'),
    applied: gauge('log_applied', 'Log position up to which the node has applied commands'),
    durable: gauge('log_durable', 'Log position up to which the applied state is on disk'),
    behind: gauge(
      'log_behind',
      'Number of log positions by which the node lags behind the leader, sampled every second',
    ),
    peers: gauge('peers_connected', 'Number of other nodes that the node is connected to'),
    dataBytes: gauge('data_bytes', 'Total size of the files in the data folder'),
    tombstones: gauge('tombstones', 'Number of markers of deleted keys that the server has not removed yet'),
  };
}

/** Sets a gauge, or omits it from the output if the value is unknown. */
function set(gauge: Gauge, value: number | undefined): void {
  if (value === undefined) gauge.remove();
  else gauge.set(value);
}

/**
 * Sets a counter, or omits it if the total is unknown. Prometheus would treat 0 as a reset and count the
 * whole total again.
 */
function setTotal(counter: Counter, total: number | undefined): void {
  counter.remove();
  if (total !== undefined) counter.inc(total);
}
