/** Hosts with different programs, all on this machine, that get one file. */
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect } from 'vitest';
import type { ShellScript } from '../../../src/core/shell.ts';
import type { Origin, Upload } from '../../../src/engine/action.ts';
import { ActionClock } from '../../../src/engine/hosts/action-clock.ts';
import { HostSession } from '../../../src/engine/hosts/host-session.ts';
import { noFence } from '../../../src/engine/locks/fence.ts';
import { deliverFile } from '../../../src/engine/transfer/delivery.ts';
import type { RunOptions } from '../../../src/ssh/connection.ts';
import { LocalConnection } from '../../../src/ssh/local-connection.ts';
import { hasProgram } from '../../fleet/programs.ts';

const basics = 'sh stat df rm cat openssl sha256sum chown chmod sync mv sleep'.split(' ');
const serving = [
  hasProgram('systemd-socket-activate') ? 'systemd-socket-activate' : 'busybox',
  'mkdir',
  'ln',
  'cksum',
  'cut',
];
const programs = {
  any: [...serving, 'curl'],
  none: [],
  /** It passes files on, but downloads none. */
  perl: [...serving, 'perl'],
  wget: [...serving, 'perl', 'wget'],
  /** Its curl reaches no other host. */
  firewalled: serving,
  /** Its environment names a proxy. */
  proxied: [...serving, 'curl'],
} as const;

export type HostKind = keyof typeof programs;

/** Carries the bytes of an upload to the host with this index. */
export type Link = (chunks: AsyncIterable<Buffer>, host: number) => AsyncIterable<Buffer>;

interface Delivery {
  readonly hosts: readonly HostKind[];
  readonly content: Buffer;
  readonly spread?: Partial<Upload['spread']>;
  readonly pace?: Upload['pace'];
  readonly link?: Link;
  /** Gets messages and waits as they come, as `host1: text`. */
  readonly onLine?: (line: string) => void;
}

interface Delivered {
  readonly origins: readonly Origin['from'][];
  /** To all hosts together. */
  readonly sentBytes: number;
  readonly lines: readonly string[];
}

export function randomFile(mebibytes: number): Buffer {
  return randomBytes(mebibytes * 1024 * 1024);
}

/** Brings the file to hosts in this order, and checks that each has it, and nothing beside it. */
export async function deliver({ hosts, content, spread, pace, link, onLine }: Delivery): Promise<Delivered> {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-local-hosts-'));
  const source = join(folder, 'own.tar');
  writeFileSync(source, content);
  const file = {
    path: source,
    sha256: createHash('sha256').update(content).digest('hex'),
    size: content.length,
  };
  const { username, gid } = userInfo();
  const clock = new ActionClock();
  const lines: string[] = [];
  let sentBytes = 0;
  async function* counted(chunks: AsyncIterable<Buffer>, index: number): AsyncIterable<Buffer> {
    for await (const chunk of link?.(chunks, index) ?? chunks) {
      sentBytes += chunk.length;
      // The upload reuses its buffers.
      yield Buffer.from(chunk);
    }
  }
  const connections = hosts.map(
    (kind, index) => new LocalHost(`host${index}`, kind, folder, (chunks) => counted(chunks, index)),
  );
  try {
    const origins = await Promise.all(
      connections.map(async (connection) => {
        const place = join(folder, connection.host);
        mkdirSync(place);
        const session = new HostSession(connection.host, {
          tryAgain: () => {},
          open: async () => connection,
          become: undefined,
          clock,
          onLost: () => {},
        });
        const say = (text: string): void => {
          lines.push(`${connection.host}: ${text}`);
          onLine?.(`${connection.host}: ${text}`);
        };
        const path = join(place, 'own.tar');
        const { from } = await deliverFile(
          session,
          {
            kind: 'upload',
            source: { from: 'file', path: source },
            path,
            mode: '0644',
            owner: username,
            group: String(gid),
            pace,
            spread: { address: '127.0.0.1', peers: hosts.length, ...spread },
          },
          file,
          60_000,
          {
            progress: () => {},
            message: say,
            waiting: (what, reason) => say(`waiting for ${what}: ${reason}`),
          },
          (send) => send(noFence),
        );
        expect(readFileSync(path).equals(content), connection.host).toBe(true);
        expect(readdirSync(place)).toEqual(['own.tar']);
        return from;
      }),
    );
    return { origins, sentBytes, lines };
  } finally {
    // Only now, because a host that has the file serves the others.
    await Promise.all(connections.map((connection) => connection.close()));
    rmSync(folder, { recursive: true, force: true });
  }
}

class LocalHost extends LocalConnection {
  readonly #environment: string;

  constructor(
    name: string,
    kind: HostKind,
    folder: string,
    private readonly carry: (chunks: AsyncIterable<Buffer>) => AsyncIterable<Buffer>,
  ) {
    super(name);
    const bin = join(folder, `bin-${name}`);
    mkdirSync(bin);
    for (const program of [...basics, ...programs[kind]]) symlinkSync(pathOf(program), join(bin, program));
    if (kind === 'firewalled') {
      // A peer's address comes in a configuration on stdin.
      const script = `#!/bin/sh\ncase " $* " in *' -K '*) exit 7 ;; esac\nexec ${pathOf('curl')} "$@"\n`;
      writeFileSync(join(bin, 'curl'), script, { mode: 0o755 });
    }
    this.#environment = [
      'unset http_proxy HTTP_PROXY https_proxy HTTPS_PROXY all_proxy ALL_PROXY',
      `export PATH=${bin} SSH_CONNECTION='127.0.0.2 40000 127.0.0.1 22'`,
      ...(kind === 'proxied' ? ['export https_proxy=http://127.0.0.1:1'] : []),
    ].join('; ');
  }

  override run(script: ShellScript, options: RunOptions) {
    const { stdin } = options;
    if (!(stdin instanceof Readable) || !script.text.includes('cat >> "$part"'))
      return super.run(script, options);
    return super.run(script, { ...options, stdin: Readable.from(this.carry(stdin), { objectMode: false }) });
  }

  override open(command: string, options: { readonly pty?: boolean } = {}) {
    return super.open(`${this.#environment}; ${command}`, options);
  }
}

const paths = new Map<string, string>();

function pathOf(program: string): string {
  if (!paths.has(program))
    paths.set(program, execFileSync('sh', ['-c', `command -v ${program}`], { encoding: 'utf8' }).trim());
  return paths.get(program) as string;
}
