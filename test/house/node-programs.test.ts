import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { withSbin } from '../../src/ansible/facts/sbin.ts';
import { missingPrograms } from '../../src/k3s/preflight/facts/missing-programs.ts';
import { nodePrograms, relayPrograms } from '../../src/k3s/preflight/rules/node-programs.ts';
import { nodeScripts, probeScripts } from './node-scripts.ts';

/** Programs that some minimal installation of RHEL, Fedora, SUSE, Debian, Arch or Alpine lacks. */
const oftenMissing =
  `tar gzip gunzip zcat xz zstd bzip2 unzip curl wget which hostname cmp diff ps pgrep pkill pidof killall fuser lsof
openssl python python3 perl bash jq sqlite3 rsync nc ping ss netstat dig nslookup getent flock findmnt mountpoint lsblk lsmod sysctl
less bc uuidgen xxd hexdump`.split(/\s+/);

/** The files that may run such a program, because they do without it or report that it is missing. */
const handled: Readonly<Record<string, string>> = {
  bash: 'reach connect connections api-vip find-filters test-copy relay-script socket-through',
  curl: 'download-script download-source etcd-requests file-server-script stop-container',
  flock: 'lock-scripts save-lock',
  getent: 'reach requirements leftovers user-kubectl find-filters resolve-paths',
  gzip: 'save-sqlite restore-sqlite snapshot-content',
  nc: 'connect api-vip relay-script socket-through',
  nslookup: 'reach',
  openssl: 'ca-rotation upload-script binary images',
  perl: 'file-server-script',
  ping: 'reach connections',
  // Only with OpenRC, where BusyBox has it.
  pgrep: 'save-sqlite',
  // Only on macOS.
  ps: 'kill-tree',
  python3: 'test-copy',
  ss: 'preflight',
  // k3s unpacks one.
  tar: 'stream',
  wget: 'download-script download-source stop-container',
};

const command = new RegExp(
  String.raw`(?:^|[;|&(){!]|\b(?:then|do|else|if|elif|while|until|exec|xargs|timeout \S+))\s*(?:\w+=\S*\s+)*(${oftenMissing.join('|')})(?=[ ;)]|$)`,
  'g',
);

const root = resolve(import.meta.dirname, '../..');
const scripts = [...nodeScripts(resolve(root, 'src')).scripts, ...probeScripts(root)];

test('the scripts of the operations run no program that a minimal installation lacks', () => {
  const uses = scripts.flatMap(({ text, origins }) =>
    text.split('\n').flatMap((line, index) => {
      const [, file] =
        /^(?:k3s|engine|kubernetes|ssh|probes)\/(?:.*\/)?(.+)\.\w+:/.exec(origins[index] ?? '') ?? [];
      if (file === undefined || /^\s*#/.test(line)) return [];
      return [...line.matchAll(command)].map(([, program = '']) => ({ program, file, at: origins[index] }));
    }),
  );
  const unhandled = uses.filter(({ program, file }) => !handled[program]?.split(' ').includes(file));
  expect([...new Set(unhandled.map(({ program, at }) => `${at}: ${program}`))]).toEqual([]);
  expect([...new Set(uses.map(({ program }) => program))].sort()).toEqual(Object.keys(handled).sort());
});

test('programs in sbin are found with the PATH of a login user', () => {
  const env = { PATH: '/usr/bin:/bin' };
  expect(execFileSync('sh', ['-c', missingPrograms.sh.text], { env, encoding: 'utf8' })).not.toContain(
    'swapoff',
  );
  const inSbin = scripts.filter(
    // The machines of `fleet try` have the PATH of their image.
    ({ text, origins }) =>
      /\b(?:swapon|swapoff|mkswap|modprobe) [-"]/.test(text) && !origins[0]?.startsWith('try/'),
  );
  expect(inSbin.length).toBeGreaterThan(5);
  expect(inSbin.filter(({ text }) => !text.includes(withSbin.text)).map(({ origins }) => origins[0])).toEqual(
    [],
  );
});

test('the manual lists the programs that the preflight checks look for', () => {
  const page = readFileSync(resolve(import.meta.dirname, '../../docs/machines.md'), 'utf8');
  const [table = ''] = /^\| package \| programs \|\n(?:\|.*\n)+/m.exec(page) ?? [];
  expect([...table.matchAll(/`(\w+)`/g)].map(([, name]) => name).sort()).toEqual(
    ['sh', 'ip', ...relayPrograms, ...Object.values(nodePrograms).flat()].sort(),
  );
});
