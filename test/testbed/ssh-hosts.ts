import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Namespaces } from '../chaos/support/hosts/namespaces.ts';
import { blocksOf } from '../doc-pages.ts';
import { isInstalled, needs } from '../requirements.ts';
import { type Ended, ended } from '../src/cli/synod-process.ts';
import { until } from '../until.ts';

const SSHD = '/usr/sbin/sshd';
/** What each login prints before the watchdog starts. The last line has no line break, as in a careless profile. */
const BANNER = 'Authorized use only\nerror: disk quota is almost full\n';
const PROFILE = `printf 'Welcome!\\nYou have mail'`;

/** Skips the current suite unless {@link SshHosts} can run here. */
export async function needsSshHosts(context: Mocha.Context): Promise<void> {
  const obstacle = await Namespaces.obstacle();
  needs(context, `network namespaces (${obstacle})`, obstacle === undefined);
  needs(context, 'sshd', isInstalled(SSHD, '-V'));
  needs(context, 'openssl', isInstalled('openssl', 'version'));
}

/**
 * The machines `host0`, `host1` and so on, each with an SSH server, and a master that can log in to them. Each has its own
 * network, certificates and temporary folder. They share all other files, unless a test mounts something over them.
 */
export class SshHosts implements AsyncDisposable {
  readonly names: readonly string[];
  /** The folder of the certificates, whose content differs between the machines. */
  readonly tls: string;
  readonly #folder: string;
  readonly #network: Namespaces;
  readonly #servers: ChildProcess[] = [];

  private constructor(folder: string, network: Namespaces, count: number) {
    this.names = Array.from({ length: count }, (_, index) => `host${index}`);
    this.tls = join(folder, 'tls');
    this.#folder = folder;
    this.#network = network;
  }

  /** @param folder A new folder for the machines' own files. */
  static async open(folder: string, count: number): Promise<SshHosts> {
    const hosts = new SshHosts(folder, await Namespaces.open(count + 1), count);
    try {
      hosts.#writeFiles();
      await Promise.all(hosts.names.map((name) => hosts.#serve(name)));
      return hosts;
    } catch (error) {
      await hosts[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts a command on the master. The child has the process id of that command. */
  start(command: readonly string[], cwd: string, variables: NodeJS.ProcessEnv = {}): ChildProcess {
    const [program, ...args] = [...this.#prefixOf('master'), 'sh', '-c', this.#mountsOf('master'), 'sh'];
    const { SSH_AUTH_SOCK: _, ...inherited } = process.env;
    const env = { ...inherited, TMPDIR: this.#temporaryOf('master'), NO_COLOR: '1', ...variables };
    return spawn(program!, [...args, ...command], { cwd, env });
  }

  /** Runs a line of shell code on a host. */
  async run(name: string, line: string): Promise<void> {
    const { status, stderr }: Ended = await ended(this.start(['ssh', '-n', name, line], this.#folder));
    if (status !== 0) throw new Error(`${line} has failed on ${name}: ${stderr}`);
  }

  /** Returns the processes of Node.js in a machine's network. */
  processesOn(name: string): { readonly pid: number; readonly command: string }[] {
    const network = readlinkSync(this.#prefixOf(name)[1]!.replace('--net=', ''));
    return readdirSync('/proc').flatMap((pid) => {
      try {
        if (!/^\d+$/.test(pid) || readlinkSync(`/proc/${pid}/ns/net`) !== network) return [];
        const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
        return /^(?:\S*node|ssh) /.test(command) ? [{ pid: Number(pid), command }] : [];
      } catch {
        // The process has ended meanwhile.
        return [];
      }
    });
  }

  /** Returns the contents of a machine's temporary folder, without the cache of the tsx loader. */
  foldersOn(name: string): string[] {
    return readdirSync(this.#temporaryOf(name)).filter((entry) => !entry.startsWith('tsx-'));
  }

  /** The processes and the temporary folders of all machines. */
  get leftBehind(): string[] {
    return [...this.names, 'master'].flatMap((name) =>
      [...this.processesOn(name).map(({ command }) => command), ...this.foldersOn(name)].map(
        (thing) => `${name}: ${thing}`,
      ),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#servers.filter(({ exitCode }) => exitCode === null);
    for (const server of running) server.stdin!.end();
    await Promise.all(running.map((server) => once(server, 'close')));
    await this.#network[Symbol.asyncDispose]();
  }

  #writeFiles(): void {
    const write = (name: string, text: string): void => writeFileSync(join(this.#folder, name), text);
    const read = (name: string): string => readFileSync(join(this.#folder, name), 'utf8');
    const home = join(this.#folder, 'home');
    const machines = [...this.names, 'master'];
    for (const path of [join(home, '.ssh'), this.tls, ...machines.map((name) => this.#temporaryOf(name))])
      mkdirSync(path, { recursive: true });
    for (const key of ['server.key', 'home/.ssh/id_ed25519'])
      execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key], { cwd: this.#folder });
    write('home/.ssh/known_hosts', `* ${read('server.key.pub')}`);
    write('home/.ssh/authorized_keys', read('home/.ssh/id_ed25519.pub'));
    // The default exchange of keys costs ten times as much.
    write('home/.ssh/config', 'KexAlgorithms curve25519-sha256\n');
    write('home/.ssh/rc', PROFILE);
    write('banner', BANNER);
    write('passwd', `tester:*:0:0::${home}:/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n`);
    const lines = this.names.map(
      (name, index) => `${this.#network.addressOf(index).split(':')[0]} ${name}\n`,
    );
    write('hosts', `127.0.0.1 localhost\n${lines.join('')}`);
    // As on Debian, a machine resolves its own name to a loopback address.
    for (const name of machines)
      write(`hosts-of-${name}`, read('hosts').replace(new RegExp(`.* ${name}\n`), `127.0.1.1 ${name}\n`));
    const guide = blocksOf('docs/protocols/hosts.md').find(({ text }) => text.includes('certify()'))!.text;
    const more = this.names.slice(1).map((name) => `certify ${name} ${name} serverAuth,clientAuth\n`);
    const script = `set -e\n${guide}${more.join('')}mv client master`;
    const { status, stderr } = spawnSync('bash', ['-c', script], { cwd: this.#folder, encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr);
  }

  async #serve(name: string): Promise<void> {
    const options = [
      `HostKey=${join(this.#folder, 'server.key')}`,
      `Banner=${join(this.#folder, 'banner')}`,
      `SetEnv=TMPDIR=${this.#temporaryOf(name)} SYNOD_SECRET=${process.env.SYNOD_SECRET}`,
      'PidFile=none',
      'StrictModes=no',
    ];
    const sshd = [SSHD, '-D', '-e', '-f', '/dev/null', ...options.map((option) => `-o${option}`)];
    // When the input closes, the first process of the namespace exits, and the kernel kills all others.
    const init = 'mount -t tmpfs none /run && mkdir /run/sshd && { "$@" & cat; }';
    const [program, ...args] = [...this.#prefixOf(name), '--pid', '--fork', '--mount-proc'];
    const server = spawn(program!, [
      ...args,
      'sh',
      '-c',
      this.#mountsOf(name),
      'sh',
      'sh',
      '-c',
      init,
      'sh',
      ...sshd,
    ]);
    this.#servers.push(server);
    let log = '';
    server.stderr.on('data', (text) => {
      log += text;
    });
    await until(() => log !== '');
    if (!log.includes('Server listening')) throw new Error(log);
  }

  #prefixOf(name: string): string[] {
    const index = name === 'master' ? this.names.length : this.names.indexOf(name);
    return [...this.#network.prefixOf(index), 'unshare', '--mount'];
  }

  /** Returns a script that gives a machine its own files, and then runs its arguments. */
  #mountsOf(name: string): string {
    const mounts = { passwd: '/etc/passwd', [`hosts-of-${name}`]: '/etc/hosts', [name]: this.tls };
    const commands = Object.entries(mounts).map(
      ([source, target]) => `mount --bind '${join(this.#folder, source)}' '${target}'`,
    );
    return [...commands, 'exec "$@"'].join(' && ');
  }

  #temporaryOf(name: string): string {
    return join(this.#folder, `temporary-of-${name}`);
  }
}
