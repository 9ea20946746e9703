import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sha256Of } from '../../../src/ansible/facts/file.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { isScripted, scriptOf } from '../../../src/engine/actions/action-script.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import type { AnyStep } from '../../../src/engine/step.ts';
import { writtenRecord } from '../../../src/k3s/facts/written-files.ts';
import { k3sCgroupsStep } from '../../../src/k3s/host/cgroups.ts';
import { k3sHostsStep } from '../../../src/k3s/host/hosts.ts';
import { k3sUserKubectlStep } from '../../../src/k3s/kubeconfig/user-kubectl.ts';
import { k3sConfigStep } from '../../../src/k3s/node/config.ts';
import { k3sRegistriesStep } from '../../../src/k3s/registries/registries.ts';
import { configPath, registriesPath } from '../../../src/k3s/rules/paths.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { k3sRollbackStep } from '../../../src/k3s/upgrade/rollback.ts';
import { type AnyPlan, nodesOf } from '../rules/inventory-of.ts';
import { running } from '../rules/seen-of.ts';
import { MovedRoot } from './moved-root.ts';

/** Files of the user and of the system that fleet's steps edit, with the steps' real queries and scripts. */

const nobody = 65534;
const real = '/srv/elsewhere/file';
const kubeconfig = new Secret('server: https://127.0.0.1:6443\nclient-key-data: S0VZ\n');
const given: Readonly<Record<string, unknown>> = {
  kubeconfig,
  service: running,
  inUse: running,
  wanted: mustParseVersion('v1.33.4+k3s1'),
  reports: new Map(),
};

class Host extends MovedRoot {
  constructor(files: Readonly<Record<string, string>> = {}) {
    super({
      '/bin/getent': 'echo nobody:x:65534:65534::/srv/home:/bin/sh',
      '/srv/home/.profile': '',
      ...files,
    });
  }

  put(path: string, text: string, mode: number, uid = nobody): this {
    mkdirSync(dirname(this.path(path)), { recursive: true });
    writeFileSync(this.path(path), text);
    chownSync(this.path(path), uid, uid);
    chmodSync(this.path(path), mode);
    return this;
  }

  link(path: string, target = real): this {
    mkdirSync(dirname(this.path(path)), { recursive: true });
    symlinkSync(relative(dirname(path), target), this.path(path));
    return this;
  }

  /** Of the file that a path leads to. */
  state(path: string): string {
    const { mode, uid } = statSync(this.path(path));
    return `${lstatSync(this.path(path)).isSymbolicLink() ? 'link to ' : ''}${(mode & 0o777).toString(8)} ${uid}`;
  }

  text(path: string): string {
    return readFileSync(this.path(path), 'utf8');
  }

  perform(plan: AnyPlan): void {
    for (const action of plan.verdict === 'change' ? plan.actions.filter(isScripted) : [])
      expect(this.run(scriptOf(action, {}, ''))).toMatchObject({ code: 0 });
  }

  /** @returns the verdicts before and after the step */
  async apply(step: AnyStep, vars: Record<string, unknown> = {}, args: object = {}): Promise<string> {
    const view = (await nodesOf({ vars: { ansible_user: 'nobody', user_kubectl: true, ...vars } }))('s1');
    const plan = (): AnyPlan => {
      const observed = Object.entries(step.look(args, view)).map(([name, query]) => [
        name,
        given[name] ?? this.ask((query as { fact: Fact<unknown> }).fact),
      ]);
      return step.plan(Object.fromEntries(observed), args, view) as AnyPlan;
    };
    const first = plan();
    this.perform(first);
    return `${first.verdict}, ${plan().verdict}`;
  }
}

const converges = 'change, unchanged';

describe.skipIf(process.getuid?.() !== 0)('files with other owners', () => {
  describe("the login user's", () => {
    const [bashrc, config] = ['/srv/home/.bashrc', '/srv/home/.kube/config'];
    const line = 'export KUBECONFIG=~/.kube/config\n';

    test.each<[string, (host: Host) => Host, string, string]>([
      ['private', (host) => host.put(bashrc, 'a\n', 0o600), '600 65534', 'a\n'],
      ['a link', (host) => host.put(real, 'a\n', 0o600).link(bashrc), 'link to 600 65534', 'a\n'],
      ['a link to an empty file', (host) => host.put(real, '', 0o640).link(bashrc), 'link to 640 65534', ''],
      [
        'a link to the file of a nameless user',
        (host) => host.put(real, 'a\n', 0o664, 54321).link(bashrc),
        'link to 664 54321',
        'a\n',
      ],
      ['a broken link', (host) => host.link(bashrc, '/srv/home/missing'), 'link to 644 65534', ''],
    ])('.bashrc that is %s stays so', async (_what, make, state, text) => {
      const host = make(new Host());
      expect(await host.apply(k3sUserKubectlStep)).toBe(converges);
      expect([host.state(bashrc), host.text(bashrc)]).toEqual([state, text + line]);
      expect(await host.apply(k3sUserKubectlStep, {}, { state: 'absent' })).toBe(converges);
      expect([host.state(bashrc), host.text(bashrc)]).toEqual([state, text]);
    });

    test.each(['/srv/missing/file', '/srv'])('.bashrc that leads to %s is left alone', async (target) => {
      const host = new Host().link(bashrc, target);
      expect(await host.apply(k3sUserKubectlStep)).toBe(converges);
      expect(lstatSync(host.path(bashrc)).isSymbolicLink()).toBe(true);
    });

    test.each<[string, (host: Host) => Host, string]>([
      ['a copy for all', (host) => host.put(config, kubeconfig.reveal(), 0o644, 0), '600 65534'],
      ['a link to an own file', (host) => host.put(real, 'old', 0o644).link(config), 'link to 600 65534'],
      [
        "a link to the server's file",
        (host) => host.put(real, kubeconfig.reveal(), 0o644, 0).link(config),
        'link to 644 0',
      ],
    ])('kubeconfig that is %s', async (_what, make, state) => {
      const host = make(new Host());
      expect(await host.apply(k3sUserKubectlStep)).toBe(converges);
      expect([host.state(config), host.text(config)]).toEqual([state, kubeconfig.reveal()]);
    });

    test('kubeconfig behind a link is removed, and the link stays', async () => {
      const host = new Host().put(real, kubeconfig.reveal(), 0o600).link(config);
      expect(await host.apply(k3sUserKubectlStep, {}, { state: 'absent' })).toBe(converges);
      expect([existsSync(host.path(real)), lstatSync(host.path(config)).isSymbolicLink()]).toEqual([
        false,
        true,
      ]);
    });
  });

  test('cmdline.txt keeps its link, mode and owner', async () => {
    const path = '/boot/firmware/cmdline.txt';
    const host = new Host({
      '/proc/cmdline': 'quiet\n',
      '/sys/fs/cgroup/cgroup.controllers': 'cpu cpuset pids\n',
    });
    await host.put(real, 'rootwait\n', 0o600).link(path).apply(k3sCgroupsStep, {}, { allow_reboot: true });
    expect([host.state(path), host.text(path)]).toEqual([
      'link to 600 65534',
      expect.stringContaining('cgroup_enable=memory'),
    ]);
  });

  test("cloud-init's template of /etc/hosts keeps its link, mode and owner", async () => {
    const path = '/etc/cloud/templates/hosts.debian.tmpl';
    const host = new Host({ '/etc/os-release': 'ID=debian\n', '/etc/hosts': '# manage_etc_hosts\n' });
    expect(await host.put(real, '', 0o640).link(path).apply(k3sHostsStep, { hosts_entries: true })).toBe(
      converges,
    );
    expect([host.state(path), host.text(path)]).toEqual([
      'link to 640 65534',
      expect.stringContaining(' s1'),
    ]);
  });

  test.each<[string, string, string, AnyStep, string]>([
    [configPath, 'server_config_yaml', 'debug: true\n', k3sConfigStep, '644 65534'],
    [configPath, 'server_config_yaml', 'etcd-s3-secret-key: Zk4-of-tests\n', k3sConfigStep, '600 0'],
    [registriesPath, 'registries_config_yaml', 'mirrors: {}\n', k3sRegistriesStep, '600 0'],
  ])('%s keeps its link: %s %j', async (path, variable, text, step, state) => {
    const host = new Host({ '/usr/local/lib/fleet/x': '' }).put(real, '# old\n', 0o644).link(path);
    await host.apply(step, { [variable]: text });
    expect([host.state(path), host.text(path)]).toEqual([`link to ${state}`, text]);
  });

  test('a rollback goes through the link that fleet has written through', async () => {
    const kept = '/usr/local/lib/fleet/k3s-kept';
    const host = new Host({ [`${kept}/current`]: 'a\n' });
    host
      .put(`${kept}/a/files${host.path(configPath)}`, 'old\n', 0o640)
      .put(real, 'new\n', 0o640)
      .link(configPath);
    host.put(writtenRecord, `${sha256Of('new\n')}  ${host.path(configPath)}\n`, 0o600, 0);
    const differs = [configPath];
    const observed = {
      service: { ...running, newerThanStart: differs },
      kept: { version: 'v1.33.4+k3s1', invocation: running.invocation, differs },
      hostName: { inUse: 's1', configured: 's1' },
      nodes: new Map(),
    };
    host.perform(k3sRollbackStep.plan(observed as never, {}, (await nodesOf())('s1')) as AnyPlan);
    expect([host.state(configPath), host.text(configPath)]).toEqual(['link to 640 65534', 'old\n']);
  });
});
