/*
 * The names and the help of all commands, for the prompts and for scripts. Each of those places binds its own arguments and
 * output to these names. See `Language`.
 */

import { CLUSTER_PROTOCOL_NAMES, type ClusterProtocolName } from '../built-in-protocols.ts';

/** `module` stands for every protocol of a user. */
export type ProtocolKind = ClusterProtocolName | 'module';

export interface Action {
  readonly name: string;
  /** An alias applies wherever no command has it as its name. */
  readonly aliases?: readonly string[];
  readonly meaning: string;
  /** The protocols whose prompts offer the action. */
  readonly prompts: readonly ProtocolKind[];
  /** The protocols whose scripts do. An action whose output depends on timing has none. */
  readonly scripts: readonly ProtocolKind[];
  /** Set if `synod connect` cannot do this. Says what to do instead, or why not. */
  readonly remotely?: string;
  /** Set if the action works on the cluster itself, so that it needs no session, and no majority to open one. */
  readonly needsNoClient?: true;
  /** Set if the action changes no data, and injects no fault. */
  readonly isReading?: true;
}

export interface Subject {
  readonly name: string;
  readonly summary: string;
  readonly actions: readonly Action[];
}

const LOGS = ['paxos', 'raft'] as const;
const COMMITS = ['2pc', 'paxos-commit'] as const;
const BUILT_IN = CLUSTER_PROTOCOL_NAMES;
const ALL = [...BUILT_IN, 'module'] as const;

const STOP_PROCESS = "Stop the node's process on its host, as with kill -9";
const START_PROCESS = 'Run `synod serve` for the node on its host';

/** In the order of the help. */
export const SUBJECTS: readonly Subject[] = [
  {
    name: 'cluster',
    summary: 'see what the nodes do',
    actions: [
      {
        name: 'start',
        meaning: 'start the nodes and the clients',
        prompts: [],
        scripts: [...LOGS, ...COMMITS, 'module'],
      },
      {
        name: 'status',
        needsNoClient: true,
        isReading: true,
        meaning: 'show the state, the roles and the progress of each node',
        prompts: ALL,
        scripts: [],
      },
      { name: 'inspect', meaning: 'watch the nodes in a browser', prompts: ALL, scripts: [] },
      {
        name: 'allClear',
        aliases: ['stabilize'],
        meaning: 'wait until the nodes have done all that they can',
        prompts: BUILT_IN,
        scripts: BUILT_IN,
      },
      { name: 'sleep', meaning: 'wait for some milliseconds', prompts: [], scripts: ALL },
    ],
  },
  {
    name: 'keys',
    summary: 'store and read values',
    actions: [
      {
        name: 'set',
        aliases: ['put'],
        meaning: 'store a value under a key',
        prompts: BUILT_IN,
        scripts: BUILT_IN,
      },
      {
        name: 'get',
        isReading: true,
        meaning: 'read the value of a key',
        prompts: BUILT_IN,
        scripts: BUILT_IN,
      },
      { name: 'del', aliases: ['delete'], meaning: 'delete a key', prompts: BUILT_IN, scripts: BUILT_IN },
      {
        name: 'scan',
        isReading: true,
        meaning: 'list the keys that start with a prefix, with their values',
        prompts: BUILT_IN,
        scripts: [],
      },
      {
        name: 'printStore',
        isReading: true,
        aliases: ['print'],
        meaning: 'list the keys and values that one node has',
        prompts: BUILT_IN,
        scripts: [...COMMITS, 'eventual'],
      },
    ],
  },
  {
    name: 'applications',
    summary: 'call your own application',
    actions: [
      {
        name: 'execute',
        meaning: 'execute an operation, and print its result',
        prompts: LOGS,
        scripts: LOGS,
      },
      {
        name: 'query',
        isReading: true,
        meaning: 'run a query, and print its answer',
        prompts: LOGS,
        scripts: LOGS,
      },
    ],
  },
  {
    name: 'locking',
    summary: 'let one client at a time do something',
    actions: [
      {
        name: 'lock',
        meaning: 'acquire a lock if it is free, and print its token',
        prompts: LOGS,
        scripts: LOGS,
      },
      { name: 'unlock', meaning: 'release a lock', prompts: LOGS, scripts: LOGS },
      {
        name: 'locks',
        isReading: true,
        meaning: 'list the locks that are held, with their holders',
        prompts: LOGS,
        scripts: LOGS,
      },
    ],
  },
  {
    name: 'requests',
    summary: 'talk to the actors of your protocol',
    actions: [
      {
        name: 'request',
        meaning: 'send a message until an actor responds, and print the response',
        prompts: ['module'],
        scripts: ['module'],
      },
      { name: 'printState', meaning: 'print the state of an actor', prompts: [], scripts: ['module'] },
      { name: 'awaitState', meaning: 'wait until an actor is in a state', prompts: [], scripts: ['module'] },
      {
        name: 'timeout',
        meaning: 'set how long request and awaitState wait',
        prompts: [],
        scripts: ['module'],
      },
    ],
  },
  {
    name: 'transactions',
    summary: 'change several keys together',
    actions: [
      {
        name: 'begin',
        meaning: 'begin a transaction, whose writes take effect together',
        prompts: COMMITS,
        scripts: COMMITS,
      },
      {
        name: 'commit',
        meaning: 'commit the transaction, and print its outcome',
        prompts: COMMITS,
        scripts: COMMITS,
      },
      { name: 'abort', meaning: 'discard the transaction', prompts: COMMITS, scripts: COMMITS },
      {
        name: 'journal',
        needsNoClient: true,
        isReading: true,
        aliases: ['printJournal'],
        meaning: 'print what a node has stored about unfinished transactions',
        prompts: COMMITS,
        scripts: COMMITS,
      },
    ],
  },
  {
    name: 'faults',
    summary: 'break nodes and links, and repair them',
    actions: [
      {
        name: 'crash',
        needsNoClient: true,
        aliases: ['kill', 'crashServer', 'killServer'],
        meaning: 'crash a node immediately',
        prompts: ALL,
        scripts: ALL,
        remotely: STOP_PROCESS,
      },
      {
        name: 'restart',
        needsNoClient: true,
        aliases: ['restartServer'],
        meaning: 'start a crashed node again, from its disk',
        prompts: ALL,
        scripts: ALL,
        remotely: START_PROCESS,
      },
      {
        name: 'fail',
        needsNoClient: true,
        meaning: "end a node's thread as a bug would; its watchdog restarts it",
        prompts: ALL,
        scripts: [],
        remotely: STOP_PROCESS,
      },
      {
        name: 'disconnect',
        needsNoClient: true,
        aliases: ['break', 'breakConnection'],
        meaning: 'cut a link',
        prompts: ALL,
        scripts: ALL,
        remotely: 'Block the traffic between the two hosts with a firewall',
      },
      {
        name: 'connect',
        needsNoClient: true,
        aliases: ['create', 'createConnection', 'restoreConnection'],
        meaning: 'restore a link',
        prompts: ALL,
        scripts: ALL,
        remotely: 'Let the traffic between the two hosts pass, and the nodes reconnect',
      },
      { name: 'drop', meaning: 'drop the messages in one direction of a link', prompts: [], scripts: ALL },
      { name: 'pass', meaning: 'let the messages in one direction pass again', prompts: [], scripts: ALL },
      {
        name: 'crashBefore',
        needsNoClient: true,
        meaning: 'crash a node just before it next sends a message',
        prompts: ALL,
        scripts: ALL,
        remotely: STOP_PROCESS,
      },
      {
        name: 'crashAfter',
        needsNoClient: true,
        meaning: 'crash a node just after it next sends a message to one node',
        prompts: ALL,
        scripts: ALL,
        remotely: STOP_PROCESS,
      },
      {
        name: 'timeBombLeader',
        needsNoClient: true,
        meaning: 'crash the leader once it has sent some more messages',
        prompts: LOGS,
        scripts: LOGS,
        remotely: STOP_PROCESS,
      },
    ],
  },
  {
    name: 'votes',
    summary: 'interrupt the next transaction',
    actions: [
      {
        name: 'voteNo',
        needsNoClient: true,
        meaning: 'make a follower vote no in its next vote',
        prompts: COMMITS,
        scripts: COMMITS,
      },
      {
        name: 'delayVote',
        needsNoClient: true,
        meaning: "delay a follower's next vote by some milliseconds",
        prompts: COMMITS,
        scripts: COMMITS,
      },
    ],
  },
  {
    name: 'members',
    summary: 'change who takes part',
    actions: [
      {
        name: 'join',
        needsNoClient: true,
        aliases: ['joinServer'],
        meaning: 'start a new or crashed server, and link it to all running ones',
        prompts: ['eventual'],
        scripts: ['eventual'],
        remotely: START_PROCESS,
      },
      {
        name: 'move',
        aliases: ['joinClient'],
        meaning: 'connect a client to a server, and to no other',
        prompts: ['eventual'],
        scripts: ['eventual'],
      },
      { name: 'add', needsNoClient: true, meaning: 'add a node', prompts: ['raft', '2pc'], scripts: [] },
      {
        name: 'remove',
        needsNoClient: true,
        meaning: 'remove a node, up or down',
        prompts: ['raft'],
        scripts: [],
      },
      {
        name: 'replace',
        needsNoClient: true,
        meaning: 'replace a node, up or down, with a new one',
        prompts: ['raft'],
        scripts: [],
      },
      {
        name: 'transfer',
        needsNoClient: true,
        meaning: 'make another node the leader',
        prompts: ['raft'],
        scripts: [],
      },
    ],
  },
  {
    name: 'room',
    summary: 'one chat room that every client reads',
    actions: [
      {
        name: 'send',
        aliases: ['sendMessage'],
        meaning: 'send the rest of the line to the chat room',
        prompts: LOGS,
        scripts: LOGS,
      },
      {
        name: 'log',
        isReading: true,
        aliases: ['printChatLog'],
        meaning: 'print the messages of the chat room',
        prompts: LOGS,
        scripts: LOGS,
      },
      {
        name: 'skipSlots',
        meaning: 'wait like allClear, then leave some slots of the room empty',
        prompts: [],
        scripts: LOGS,
      },
    ],
  },
  {
    name: 'accounts',
    summary: 'chat between accounts: create two, send a message, and fetch it',
    actions: [
      { name: 'create', meaning: 'create an account', prompts: LOGS, scripts: LOGS },
      {
        name: 'message',
        meaning: 'send the rest of the line from one account to another',
        prompts: LOGS,
        scripts: LOGS,
      },
      {
        name: 'fetch',
        isReading: true,
        meaning: 'print the messages that an account has received',
        prompts: LOGS,
        scripts: LOGS,
      },
      {
        name: 'list',
        isReading: true,
        meaning: 'list the accounts, or those that match a pattern',
        prompts: LOGS,
        scripts: LOGS,
      },
      {
        name: 'check',
        isReading: true,
        meaning: 'check whether an account exists',
        prompts: LOGS,
        scripts: LOGS,
      },
      {
        name: 'delete',
        meaning: 'delete an account, and the messages that it has received',
        prompts: LOGS,
        scripts: LOGS,
      },
    ],
  },
  {
    name: 'shell',
    summary: 'keep your experiment as a test, or leave',
    actions: [
      {
        name: 'save',
        meaning: 'write the commands so far as a scenario',
        prompts: ALL,
        scripts: [],
        remotely: 'A scenario runs on a new cluster',
      },
      {
        name: 'help',
        aliases: ['?'],
        meaning: 'list the commands, or explain a command or a subject',
        prompts: ALL,
        scripts: [],
      },
      { name: 'exit', aliases: ['quit'], meaning: 'leave the shell', prompts: ALL, scripts: [] },
    ],
  },
];

export const ACTIONS: readonly Action[] = SUBJECTS.flatMap(({ actions }) => actions);

/** Returns the action that a word names, in any letter case. A name takes precedence over an alias. */
export function actionNamed(word: string, among: readonly Action[] = ACTIONS): Action | undefined {
  const lowered = word.toLowerCase();
  const isWord = (name: string): boolean => name.toLowerCase() === lowered;
  return among.find(({ name }) => isWord(name)) ?? among.find(({ aliases }) => aliases?.some(isWord));
}
