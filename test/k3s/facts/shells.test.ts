import { spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { assignmentsOf } from '../../../src/ansible/facts/answer-lines.ts';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { fileDigests } from '../../../src/ansible/facts/file-digests.ts';
import { lines, raw, sh } from '../../../src/core/shell.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import { installedBinary } from '../../../src/k3s/facts/binary.ts';
import { movedMember } from '../../../src/k3s/facts/etcd-members.ts';
import { imageArchives } from '../../../src/k3s/facts/images.ts';
import { inUse } from '../../../src/k3s/facts/in-use.ts';
import { installation } from '../../../src/k3s/facts/installation.ts';
import { endingsInFile, endingsOfStarts } from '../../../src/k3s/facts/log-endings.ts';
import { processStart, processStartIn } from '../../../src/k3s/facts/process-start.ts';
import { serverData, startingDatastore } from '../../../src/k3s/facts/server-data.ts';
import { lastLogLines, startState } from '../../../src/k3s/facts/start.ts';
import { k3sTraces } from '../../../src/k3s/facts/traces.ts';
import { leftovers } from '../../../src/k3s/host/facts/interrupted-runs.ts';
import { ipv6Switches } from '../../../src/k3s/host/facts/ipv6-switches.ts';
import { serverKubeconfig } from '../../../src/k3s/kubeconfig/facts/kubeconfig.ts';
import { userKubectl } from '../../../src/k3s/kubeconfig/facts/user-kubectl.ts';
import { hasFinishedStarting, mayBeReady } from '../../../src/k3s/node/facts/start-probes.ts';
import { allowsCgroupV1 } from '../../../src/k3s/preflight/facts/cgroup-v1.ts';
import { k3sLeftovers } from '../../../src/k3s/removal/leftovers.ts';
import { serverAuthorities } from '../../../src/k3s/rotation/facts/authorities.ts';
import { runIn, shells, standStill } from '../../ansible/steps/here.ts';
import { hasProgram } from '../../fleet/programs.ts';

const folder = mkdtempSync(join(tmpdir(), "fleet k3s' $(x)-"));
const at = (...names: string[]) => join(folder, ...names);
const serverIn = (name: string) => ({ k3sServerLocation: at(name), systemdDir: at('units') });

beforeAll(() => {
  for (const name of ['etcd', 'sqlite', 'external', 'prepared', 'wiped', 'images', 'units'])
    mkdirSync(at(name));
  mkdirSync(at('etcd/server/db/etcd/member/wal'), { recursive: true });
  writeFileSync(at('etcd/server/db/etcd/member/wal/0.wal'), 'x');
  writeFileSync(at('etcd/server/token'), `K10${'a'.repeat(64)}::server:pass\n`);
  mkdirSync(at('left/server/db/etcd/member'), { recursive: true });
  writeFileSync(at('left/server/db/etcd/tombstone'), '');
  mkdirSync(at('sqlite/server/db'), { recursive: true });
  writeFileSync(at('sqlite/server/db/state.db'), 'x');
  writeFileSync(at('sqlite/server/node-token'), 'K10x::server:old\n');
  mkdirSync(at('renamed/server/db'), { recursive: true });
  writeFileSync(at('renamed/server/db/kine.json'), '');
  writeFileSync(at('renamed/server/token'), 'K10z::server:other\n');
  mkdirSync(at('external/server/tls'), { recursive: true });
  // What a server that left etcd keeps, and what it saved, is no database in use.
  for (const name of ['etcd-old-1', 'snapshots']) {
    mkdirSync(at('external/server/db', name), { recursive: true });
    writeFileSync(at('external/server/db', name, 'file'), '');
  }
  writeFileSync(at('external/server/tls/server-ca.crt'), '');
  writeFileSync(at('external/server/token'), 'K10y::server:there\n');
  // Authorities of its user's own, for the cluster that it is to begin.
  mkdirSync(at('prepared/server/tls'), { recursive: true });
  writeFileSync(at('prepared/server/tls/server-ca.crt'), '');
  writeFileSync(at('images/a b.tar.zst'), 'image');
  writeFileSync(at('images/notes.txt'), 'no image');
  writeFileSync(at('images/-n.yaml'), 'a: 1\n');
});
beforeAll(standStill);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const facts: readonly Fact<unknown>[] = [
  installedBinary,
  ipv6Switches,
  hasFinishedStarting('server'),
  hasFinishedStarting('agent'),
  mayBeReady('server'),
  imageArchives(at('images')),
  imageArchives(at('missing')),
  inUse('server', '/etc/systemd/system'),
  inUse('agent', at('units')),
  installation('server', '/etc/systemd/system'),
  installation('agent', at('units')),
  serverKubeconfig,
  fileDigests(at('images')),
  fileDigests(at('missing')),
  serverData(serverIn('etcd')),
  serverData(serverIn('left')),
  serverData(serverIn('sqlite')),
  serverData(serverIn('renamed')),
  serverData(serverIn('external')),
  serverAuthorities(at('prepared')),
  serverAuthorities(at('missing')),
  serverData(serverIn('wiped')),
  serverData(serverIn('missing')),
  startState('server'),
  startState('agent'),
  lastLogLines('server'),
  lastLogLines('agent'),
  k3sTraces({ dataFolder: at('etcd'), systemdFolder: '/etc/systemd/system' }),
  k3sLeftovers(at('etcd'), 'root'),
  leftovers(at('etcd'), at('units')),
  userKubectl('root'),
  allowsCgroupV1('/var/lib/rancher/k3s'),
  movedMember(at('etcd')),
  userKubectl("no-such-'user"),
];

const available = Object.entries(shells).filter(([shell]) => hasProgram(shell));

/** Everything below a folder with its times, to see that a question changes nothing. */
function snapshot(): string {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .sort()
    .map((name) => `${name} ${statSync(at(name)).mtimeMs} ${statSync(at(name)).mode}`)
    .join('\n');
}

describe.each(available)('every k3s fact in %s', (shell, [program = '', ...options]) => {
  it.each(facts.map((fact) => [fact.key.replaceAll(folder, 'FOLDER'), fact] as const))('%s', (_key, fact) => {
    const checked = spawnSync(program, [...options, '-n'], { input: fact.sh.text, encoding: 'utf8' });
    expect([checked.status, checked.stderr], 'sh -n').toEqual([0, '']);
    const before = snapshot();
    const answer = runIn(shell, fact.sh);
    expect([answer.code, answer.stderr]).toEqual([0, '']);
    expect(snapshot()).toBe(before);
    // The same in every shell: what dash says is what the parser tests are about.
    expect(shown(fact.parse(answer))).toEqual(shown(fact.parse(runIn('dash', fact.sh))));
  });

  it('does not change the shell it runs in', () => {
    for (const fact of facts) {
      const after = spawnSync(
        program,
        [...options, '-c', `( ${fact.sh.text}\n) > /dev/null 2>&1 < /dev/null; printf %s "$PWD $#"`, 'x'],
        {
          cwd: folder,
          encoding: 'utf8',
          stdio: ['ignore', 'pipe', 'pipe'],
        },
      );
      expect(after.stdout).toBe(`${folder} 0`);
    }
  });
});

function shown(value: unknown): unknown {
  // The wording of "not found" is each shell's own.
  const text = JSON.stringify(value, (_key, inner) => (inner instanceof Map ? [...inner] : inner)) ?? 'null';
  return /not found|No such file/.test(text) ? 'not found' : text;
}

describe('their answers on this machine', () => {
  const ask = <Value>(fact: Fact<Value>): Value => fact.parse(runIn('dash', fact.sh));

  it('the proxies of the environment, if k3s has no environment file yet', () => {
    const fact = installation('server', at('missing'));
    const exported = sh`export HTTPS_PROXY=${"http://it's:3128"} no_proxy='a, b' OTHER_PROXY=x`;
    const { env } = fact.parse(runIn('dash', lines(exported, fact.sh)));
    expect([...env].map(([name, value]) => [name, value.reveal()])).toEqual([
      ['HTTPS_PROXY', "http://it's:3128"],
      ['no_proxy', 'a, b'],
    ]);
  });

  it.each([
    ['etcd', 'etcd', `K10${'a'.repeat(64)}::server:pass`],
    ['sqlite', 'sqlite', 'K10x::server:old'],
    ['renamed', 'sqlite', 'K10z::server:other'],
    ['external', 'external', 'K10y::server:there'],
    ['prepared', 'none', undefined],
    ['wiped', 'none', undefined],
    ['missing', 'none', undefined],
  ])('the data of a server: %s', (name, datastore, token) => {
    const data = ask(serverData(serverIn(name)));
    expect([startingDatastore(data), data.token?.reveal()]).toEqual([datastore, token]);
  });

  it('image archives, and nothing else', () => {
    expect(ask(imageArchives(at('images')))).toEqual(
      new Map([['a b.tar.zst', { sizeBytes: 5, sha256: sha256Of('image') }]]),
    );
    expect(ask(imageArchives(at('missing')))).toEqual(new Map());
  });

  it('manifests with any name', () => {
    expect(ask(fileDigests(at('images'))).get('-n.yaml')).toBe(sha256Of('a: 1\n'));
    expect(ask(fileDigests(at('missing'))).size).toBe(0);
  });

  it('who root is, and that there is no such user', () => {
    expect(ask(userKubectl('root'))).toMatchObject({ group: 'root', home: '/root' });
    expect(ask(userKubectl('no-such-user'))).toBeUndefined();
  });

  it.each([
    ['an hour ago', -3600, -3600],
    ['in an hour, as the clock was set back since', 3600, 0],
  ])('the start of a process whose file was written %s', (_when, written, latest) => {
    const now = Math.floor(Date.now() / 1000);
    const file = at('started');
    writeFileSync(file, '');
    utimesSync(file, now + written, now + written);
    const { stdout } = runIn('busybox', sh`pid=$$; started=${file}\n${processStart}`);
    const started = processStartIn(new Map(assignmentsOf(stdout)));
    // The process began with this test, which may take its time.
    expect(started?.at).toBeLessThanOrEqual(Math.floor(Date.now() / 1000) + latest);
    expect(started?.bootId).toBe(readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());
  });

  it.each(available.map(([shell]) => shell))('a start of k3s under systemd: %s', (shell) => {
    const log = 'time="1" level=info msg="Waiting for etcd"\nI0101 a component\n\n';
    const fact = startState('server');
    const answerTo = (journal: string) => {
      const systemd = sh`systemctl() { printf 'MainPID=%s\nActiveState=activating\nInvocationID=abc\n' $$; }
journalctl() { [ "$1" != _SYSTEMD_INVOCATION_ID=abc ] || printf %s ${journal}; }`;
      return fact.parse(runIn(shell, lines(systemd, raw(fact.sh.text.replace('/run/systemd/system', '/')))));
    };
    const before = Math.floor(Date.now() / 1000);
    const { started, ...state } = answerTo(log.repeat(25));
    expect(state).toMatchObject({ invocation: 'abc', complaint: { text: 'Waiting for etcd', times: 20 } });
    // /proc has whole seconds of uptime, and ticks.
    expect(started?.at).toBeGreaterThanOrEqual(before - 2);
    expect(started?.bootId).toBe(readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());
    expect(answerTo('first\nlast\n\n').lastLog).toBe('last');
    expect(answerTo('').lastLog).toBe('');
  });

  it('why each start ended', () => {
    // As the unit of the install script and k3s v1.36.3 log; the second start is stopped by what is to run before k3s.
    const journal = `Dec 17 19:15:40 s1 k3s[4800]: time="…" level=info msg="the process before"
Dec 17 19:15:47 s1 systemd[1]: Starting k3s.service - Lightweight Kubernetes...
Dec 17 19:15:47 s1 sh[4869]: + /usr/bin/systemctl is-enabled --quiet nm-cloud-setup.service
Dec 17 19:15:48 s1 k3s[4877]: time="…" level=info msg="Starting k3s v1.36.3+k3s1 (19eb7555)"
Dec 17 19:15:50 s1 k3s[4877]: Error: unknown flag: --x
Dec 17 19:15:50 s1 k3s[4877]: time="…" level=error msg="Shutdown request received: \\"apiserver exited: unknown flag: --x\\""
Dec 17 19:15:51 s1 k3s[4877]: time="…" level=fatal msg="failed to start controllers: context canceled"
Dec 17 19:15:51 s1 systemd[1]: k3s.service: Main process exited, code=exited, status=1/FAILURE
Dec 17 19:15:56 s1 systemd[1]: k3s.service: Scheduled restart job, restart counter is at 1.
Dec 17 19:15:56 s1 systemd[1]: Stopped k3s.service - Lightweight Kubernetes.
Dec 17 19:15:56 s1 systemd[1]: Starting k3s.service - Lightweight Kubernetes...
Dec 17 19:15:56 s1 sh[5015]: + /usr/bin/systemctl is-enabled --quiet nm-cloud-setup.service
Dec 17 19:15:56 s1 systemd[1]: k3s.service: Control process exited, code=exited, status=1/FAILURE
Dec 17 19:16:01 s1 systemd[1]: Starting k3s.service - Lightweight Kubernetes...
Dec 17 19:16:02 s1 k3s[5161]: panic: runtime error: invalid memory address or nil pointer dereference
Dec 17 19:16:02 s1 k3s[5161]: goroutine 1 [running]:
Dec 17 19:16:07 s1 systemd[1]: Starting k3s.service - Lightweight Kubernetes...
Dec 17 19:16:08 s1 k3s[5261]: time="…" level=info msg="Starting k3s v1.36.3+k3s1 (19eb7555)"
Dec 17 19:16:09 s1 systemd[1]: k3s.service: Main process exited, code=killed, status=9/KILL
Dec 17 19:16:14 s1 systemd[1]: Starting k3s.service - Lightweight Kubernetes...
Dec 17 19:16:15 s1 k3s[5361]: time="…" level=info msg="Starting k3s v1.36.3+k3s1 (19eb7555)"`;
    for (const shell of ['dash', 'busybox']) {
      const { stdout, stderr } = runIn(shell, sh`printf '%s\n' ${journal} | ${endingsOfStarts}`);
      expect(stderr).toBe('');
      expect(stdout.trim().split('\n')).toEqual([
        'Start=time="…" level=info msg="the process before"',
        'Start=!time="…" level=error msg="Shutdown request received: \\"apiserver exited: unknown flag: --x\\""',
        'Start=+ /usr/bin/systemctl is-enabled --quiet nm-cloud-setup.service',
        'Start=!panic: runtime error: invalid memory address or nil pointer dereference',
        'Start=k3s.service: Main process exited, code=killed, status=9/KILL',
        'Start=time="…" level=info msg="Starting k3s v1.36.3+k3s1 (19eb7555)"',
      ]);
    }
  });

  it.each(['dash', 'busybox'])('a component that ends k3s v1.33.3, in %s', (shell) => {
    const exited = 'time="1" level=error msg="kubelet exited: unknown flag: --x"';
    const log = ['time="1" level=error msg="etcd exited: x"', exited, 'I0101 another component'];
    const journal = log.map((line) => `Dec 17 19:15:50 s1 k3s[1]: ${line}`);
    expect(runIn(shell, sh`printf '%s\n' ${journal} | ${endingsOfStarts}`).stdout).toBe(`Start=!${exited}\n`);
    expect(runIn(shell, sh`printf '%s\n' ${log} | ${endingsInFile}`).stdout).toBe(`Start=!${exited}\n`);
  });

  it('the reasons in a log file, with their times', () => {
    const log = `time="2026-01-01T00:00:00Z" level=fatal msg="Error: one"
time="2026-01-01T00:00:09Z" level=info msg="Starting k3s"
panic: two
goroutine 1 [running]:`;
    const { stdout } = runIn('busybox', sh`printf '%s\n' ${log} | ${endingsInFile}`);
    expect(stdout.trim().split('\n')).toEqual([
      'Start=!time="2026-01-01T00:00:00Z" level=fatal msg="Error: one"',
      'Start=time="2026-01-01T00:00:09Z" level=info msg="Starting k3s"',
      'Start=!panic: two',
    ]);
  });

  it('files of k3s: here only those of the test', () => {
    expect(ask(k3sTraces({ dataFolder: at('etcd'), systemdFolder: at('units') })).paths).toContain(
      at('etcd'),
    );
  });
});
