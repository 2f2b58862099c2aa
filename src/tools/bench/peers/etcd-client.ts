import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import type { ChangeObserver, Competitor, Coordination, OpenWatch, Store } from '../measured-system.ts';
import { encode, type Fields, Message } from './protobuf.ts';

/*
 * A minimal etcd client for the gRPC calls that the benchmark needs. A call is an HTTP/2 request, and a
 * message is a sequence of protobuf fields. A general gRPC library would use several times as much CPU, which
 * would count against etcd.
 */
const HEADER_BYTES = 5;
/** The defaults of Node.js would throttle large responses, and reject new calls while 10 MB are queued. */
const WINDOW_BYTES = 16 * 1024 * 1024;
const SESSION_MEMORY_MB = 4096;
/** A lease outlasts the benchmark, so etcd has no renewals to process. */
const LEASE_SECONDS = 30 * 24 * 3600;

// The field numbers in etcd's rpc.proto, kv.proto and v3lock.proto.
const RESPONSE = { header: 1 } as const;
const HEADER = { memberId: 2, revision: 3 } as const;
const KEY_VALUE = { key: 1, value: 5 } as const;
const PUT = { key: 1, value: 2 } as const;
const RANGE = { key: 1, rangeEnd: 2, limit: 3 } as const;
const RANGE_RESPONSE = { kvs: 2 } as const;
const COMPARE = { target: 2, key: 3, value: 7 } as const;
const REQUEST_OP = { put: 2 } as const;
const TXN = { compare: 1, success: 2 } as const;
const TXN_RESPONSE = { succeeded: 2 } as const;
const COMPACTION = { revision: 1, physical: 2 } as const;
const WATCH = { create: 1 } as const;
const WATCH_CREATE = { key: 1, rangeEnd: 2 } as const;
const WATCH_RESPONSE = { created: 3, canceled: 4, cancelReason: 6, events: 11 } as const;
const EVENT = { kv: 2 } as const;
const LEASE_GRANT = { ttl: 1, id: 2 } as const;
const LOCK = { name: 1, lease: 2 } as const;
const LOCK_RESPONSE = { key: 2 } as const;
const UNLOCK = { key: 1 } as const;
const STATUS_RESPONSE = { leader: 4 } as const;
/** The `CompareTarget` that compares values. The default comparison is equality. */
const TARGET_VALUE = 3;

/** A connection to one member of an etcd cluster. */
export class EtcdClient implements Store, Coordination {
  readonly #url: string;
  #session: ClientHttp2Session | undefined;
  /** The leases have the ids from 1 to this number. */
  #leaseCount = 0;
  #compactedRevision = 0;

  constructor(url: string) {
    this.#url = url;
  }

  async put(key: string, value: string): Promise<void> {
    await this.#call('/etcdserverpb.KV/Put', { [PUT.key]: key, [PUT.value]: value });
  }

  /** Performs a linearizable read, which is etcd's default. */
  async get(key: string): Promise<string | undefined> {
    const response = await this.#call('/etcdserverpb.KV/Range', { [RANGE.key]: key });
    return response.messages(RANGE_RESPONSE.kvs)[0]?.string(KEY_VALUE.value);
  }

  async compareAndSet(key: string, expected: string, value: string): Promise<boolean> {
    const response = await this.#call('/etcdserverpb.KV/Txn', {
      [TXN.compare]: encode({
        [COMPARE.target]: TARGET_VALUE,
        [COMPARE.key]: key,
        [COMPARE.value]: expected,
      }),
      [TXN.success]: encode({ [REQUEST_OP.put]: encode({ [PUT.key]: key, [PUT.value]: value }) }),
    });
    return response.number(TXN_RESPONSE.succeeded) === 1;
  }

  async scan(prefix: string, limit: number): Promise<[key: string, value: string][]> {
    const range = { [RANGE.key]: prefix, [RANGE.rangeEnd]: endOf(prefix), [RANGE.limit]: limit };
    const response = await this.#call('/etcdserverpb.KV/Range', range);
    return response.messages(RANGE_RESPONSE.kvs).map(entryOf);
  }

  /** Opens a watch on its own connection, so that its events do not queue behind the writer's responses. */
  async watch(prefix: string, observer: ChangeObserver): Promise<OpenWatch> {
    const created = Promise.withResolvers<void>();
    const watcher = new EtcdClient(this.#url);
    let isOpen = true;
    const close = (): void => {
      isOpen = false;
      watcher.close();
    };
    const fail = (error: Error): void => {
      if (!isOpen) return;
      close();
      created.reject(error);
      observer.failed(error);
    };
    const receive = (response: Message): void => {
      if (response.number(WATCH_RESPONSE.canceled) === 1)
        fail(new Error(`etcd canceled the watch: ${response.string(WATCH_RESPONSE.cancelReason)}`));
      if (response.number(WATCH_RESPONSE.created) === 1) created.resolve();
      for (const event of response.messages(WATCH_RESPONSE.events))
        observer.changed(...entryOf(event.messages(EVENT.kv)[0]!));
    };
    const stream = watcher.#open('/etcdserverpb.Watch/Watch', receive, (problem) =>
      fail(problem ?? new Error('etcd ended the watch')),
    );
    const create = encode({ [WATCH_CREATE.key]: prefix, [WATCH_CREATE.rangeEnd]: endOf(prefix) });
    stream.write(frameOf({ [WATCH.create]: create }));
    await created.promise;
    return { close: async () => close() };
  }

  /** Returns competitors that use etcd's lock service. Each has its own lease, which later rounds reuse. */
  async competitors(count: number): Promise<Competitor[]> {
    const leases = Array.from({ length: count }, (_, index) => index + 1);
    const grant = (id: number): Promise<Message> =>
      this.#call('/etcdserverpb.Lease/LeaseGrant', {
        [LEASE_GRANT.ttl]: LEASE_SECONDS,
        [LEASE_GRANT.id]: id,
      });
    await Promise.all(leases.slice(this.#leaseCount).map(grant));
    this.#leaseCount = Math.max(this.#leaseCount, count);
    return leases.map((lease) => ({
      acquire: async (name) => {
        const lock = await this.#call('/v3lockpb.Lock/Lock', { [LOCK.name]: name, [LOCK.lease]: lease });
        const key = lock.string(LOCK_RESPONSE.key);
        return { release: () => this.#call('/v3lockpb.Lock/Unlock', { [UNLOCK.key]: key }) };
      },
      close: async () => {},
    }));
  }

  /** Discards the old values of all keys, which etcd otherwise keeps until its quota is exhausted. */
  async compact(): Promise<void> {
    const revision = (await this.#status()).messages(RESPONSE.header)[0]!.number(HEADER.revision);
    if (revision === this.#compactedRevision) return;
    await this.#call('/etcdserverpb.KV/Compact', {
      [COMPACTION.revision]: revision,
      [COMPACTION.physical]: 1,
    });
    this.#compactedRevision = revision;
  }

  /** Returns whether this member is the leader. */
  async leads(): Promise<boolean> {
    const status = await this.#status();
    return (
      status.messages(RESPONSE.header)[0]?.number(HEADER.memberId) === status.number(STATUS_RESPONSE.leader)
    );
  }

  close(): void {
    this.#session?.destroy();
  }

  #status(): Promise<Message> {
    return this.#call('/etcdserverpb.Maintenance/Status', {});
  }

  /** Returns the HTTP/2 session, reconnecting if necessary. */
  #connected(): ClientHttp2Session {
    if (this.#session === undefined || this.#session.destroyed) {
      const options = { maxSessionMemory: SESSION_MEMORY_MB, settings: { initialWindowSize: WINDOW_BYTES } };
      this.#session = connect(this.#url, options, (session) => {
        if (!session.destroyed) session.setLocalWindowSize(WINDOW_BYTES);
      });
      // Each in-flight call receives its own error.
      this.#session.on('error', () => {});
    }
    return this.#session;
  }

  #call(path: string, request: Fields): Promise<Message> {
    return new Promise((resolve, reject) => {
      let response: Message | undefined;
      const receive = (message: Message): void => {
        response = message;
      };
      const end = (problem: Error | undefined): void => {
        if (problem === undefined && response !== undefined) resolve(response);
        else reject(problem ?? new Error('etcd did not respond'));
      };
      this.#open(path, receive, end).end(frameOf(request));
    });
  }

  /** Starts a call. Passes each response to `receive`, and then calls `end`, with an error if the call has failed. */
  #open(
    path: string,
    receive: (response: Message) => void,
    end: (problem: Error | undefined) => void,
  ): ClientHttp2Stream {
    const stream = this.#connected().request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    let problem: Error | undefined;
    const checkStatus = (headers: Readonly<Record<string, unknown>>): void => {
      if ('grpc-status' in headers && headers['grpc-status'] !== '0')
        problem = new Error(`etcd: ${headers['grpc-message'] ?? headers['grpc-status']}`);
    };
    stream.on('response', checkStatus);
    stream.on('trailers', checkStatus);
    stream.on('data', frameReader(receive));
    stream.on('error', (error: Error) => {
      problem = error;
    });
    stream.on('close', () => end(problem));
    return stream;
  }
}

/** Encodes a gRPC frame: a flag for compression, the length of the message, and the message. */
function frameOf(fields: Fields): Buffer {
  const message = encode(fields);
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt32BE(message.byteLength, 1);
  return Buffer.concat([header, message]);
}

/** Returns a function that accepts the chunks of a stream. It joins them only once a header or a frame is complete. */
function frameReader(receive: (message: Message) => void): (chunk: Buffer) => void {
  let chunks: Buffer[] = [];
  let bytes = 0;
  let neededBytes = HEADER_BYTES;
  return (chunk) => {
    chunks.push(chunk);
    bytes += chunk.byteLength;
    if (bytes < neededBytes) return;
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks);
    for (;;) {
      neededBytes = HEADER_BYTES + (rest.byteLength < HEADER_BYTES ? 0 : rest.readUInt32BE(1));
      if (rest.byteLength < neededBytes) break;
      receive(new Message(rest.subarray(HEADER_BYTES, neededBytes)));
      rest = rest.subarray(neededBytes);
    }
    bytes = rest.byteLength;
    chunks = bytes === 0 ? [] : [rest];
  };
}

function entryOf(pair: Message): [key: string, value: string] {
  return [pair.string(KEY_VALUE.key), pair.string(KEY_VALUE.value)];
}

/** Returns the first key after all keys that start with an ASCII prefix. */
function endOf(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}
