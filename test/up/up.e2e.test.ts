import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { defaultK3sVersion, realReleases } from '../fleet/k3s-artifacts.ts';
import { variant } from '../fleet/variants.ts';
import { attach, pod, podHost, volume } from '../k3s/node/pod-host.ts';
import { type Ended, endedAs, ofKind } from './fleet-cli.ts';
import {
  clusterNodes,
  kubectl,
  type Lab,
  officeKubeconfig,
  on,
  remains,
  startLab,
  untilListening,
  writeKubeconfig,
} from './lab.ts';
import { expectNothingMoves } from './unchanged-run.ts';

/** `up` turns nodes that only have SSH into a running cluster, and a second run changes nothing. */

describe('one server and two agents', () => {
  let lab: Lab;
  let first: Ended;

  beforeAll(async () => {
    lab = await startLab({ servers: 1, agents: 2, vars: { cluster_context: 'lab' } });
    await writeKubeconfig(lab.cli, officeKubeconfig);
    first = await lab.cli.up();
  });

  afterAll(async () => {
    await lab?.stop();
  });

  test('all are Ready, in the eyes of kubectl on this machine', async () => {
    const agent = { ready: true, roles: [], voter: undefined, version: defaultK3sVersion, cordoned: false };
    const nodes = await clusterNodes(lab.cli, 'lab');
    expect(nodes).toMatchObject({
      'server-1': { ready: true, version: defaultK3sVersion, cordoned: false },
      'agent-1': agent,
      'agent-2': agent,
    });
    expect(nodes['server-1']?.roles).toContain('control-plane');
    const { stdout } = await kubectl(lab.cli, '--context', 'lab', 'get', 'nodes', '--no-headers');
    expect(stdout.match(/^(?:server|agent)-\d .* ready\b/gim)).toHaveLength(3);
  });

  test('the kubeconfig has the cluster beside what was there', async () => {
    const view = async (...args: string[]) =>
      (await kubectl(lab.cli, 'config', ...args)).stdout.trim().split('\n').sort();
    expect(await view('get-contexts', '-o', 'name')).toEqual(['lab', 'office']);
    expect(await view('get-clusters')).toEqual(['NAME', 'lab', 'office']);
    expect(await view('current-context')).toEqual(['office']);
    const office = `{.contexts[?(@.name=="office")].context}{.clusters[?(@.name=="office")].cluster}{.users[?(@.name=="me")].user}`;
    expect(await view('view', '--raw', '-o', `jsonpath=${office}`)).toEqual([
      '{"cluster":"office","namespace":"team","user":"me"}{"insecure-skip-tls-verify":true,"server":"https://office.invalid:6443"}{"token":"office-token"}',
    ]);
    const server = `{.clusters[?(@.name=="lab")].cluster.server}`;
    expect(await view('view', '-o', `jsonpath=${server}`)).toEqual([
      `https://${lab.nodes.node('server-1').address}:6443`,
    ]);
    expect(await readFile(lab.cli.kubeconfig, 'utf8')).toMatch(/^# mine\n/);
  });

  test('it is for its owner alone, and what it was is kept beside it', async () => {
    expect((await stat(lab.cli.kubeconfig)).mode & 0o777).toBe(0o600);
    const folder = path.dirname(lab.cli.kubeconfig);
    const others = (await readdir(folder)).filter((name) => name !== 'config' && name !== 'cache');
    expect(others).toEqual(['config.bak']);
    const backup = path.join(folder, 'config.bak');
    expect(await readFile(backup, 'utf8')).toBe(officeKubeconfig);
    expect((await stat(backup)).mode & 0o777).toBe(0o600);
  });

  test('the login user of the server has a kubectl there', async () => {
    const server = lab.nodes.node('server-1');
    const { stdout, code } = await lab.nodes.ssh(
      server,
      'KUBECONFIG=~/.kube/config kubectl get nodes -o name',
    );
    expect({ code, nodes: stdout.trim().split('\n').sort() }).toEqual({
      code: 0,
      nodes: ['node/agent-1', 'node/agent-2', 'node/server-1'],
    });
  });

  test.each(['ssh2', 'openssh'])(
    '%s reaches the API through a jump host, without its port or forwarding',
    async (transport) => {
      const [server, jump] = [lab.nodes.node('server-1'), lab.nodes.node('agent-1')];
      const rule = `INPUT -p tcp -s ${lab.nodes.network.gateway} --dport 6443 -j REJECT`;
      const config = '/etc/ssh/sshd_config.d/0-no-forwarding.conf';
      await on(
        lab,
        server,
        `iptables -I ${rule} && echo 'DisableForwarding yes' > ${config} && systemctl restart ssh`,
      );
      onTestFinished(async () => {
        await on(lab, server, `iptables -D ${rule}; rm ${config}; systemctl restart ssh`);
      });
      const ssh = `ssh -F none -i ${lab.nodes.key} -o UserKnownHostsFile=${lab.nodes.knownHostsFile}`;
      const vars = {
        ssh_transport: transport,
        ansible_ssh_extra_args: `-o ProxyCommand="${ssh} -W %h:%p debian@${jump.address}"`,
      };
      const { code, stdout, stderr } = await lab.cli.run(['status', '-e', JSON.stringify(vars)]);
      expect([code, stdout.match(/^(?:server|agent)-\d .* ready\b/gim)?.length], stdout + stderr).toEqual([
        0, 3,
      ]);
    },
  );

  test('its events tell the run from the first to the last, and nothing else is on stdout', () => {
    expect(first.stdout.trimEnd().split('\n').length).toBe(first.events.length);
    expect(first.events.map(({ sequence }) => sequence)).toEqual(first.events.map((_, index) => index + 1));
    expect(first.events[0]).toMatchObject({ kind: 'run-started', command: 'up', mode: 'apply', hosts: 3 });
    expect(first.events.at(-1)).toMatchObject({ kind: 'run-finished', status: 'changed' });
    expect(endedAs(first.events, 'failed', 'failed-ignored')).toEqual([]);
  });

  test('the journal holds the same events', async () => {
    const journal = (await lab.cli.journals()).at(0) ?? '';
    expect(journal).toBe(first.stdout);
  });

  test('nothing of fleet stays on the nodes but what it was to put there', async () => {
    for (const node of lab.nodes.nodes) {
      expect(await remains(lab, node), node.name).toEqual([]);
      // This includes files of programs that fleet calls: kubectl would write a cache every ten minutes.
      expect(await on(lab, node, 'ls -A /root'), node.name).not.toContain('.kube');
    }
  });

  test('plan finds nothing to do and exits 0', async () => {
    const plan = await lab.cli.plan({ expect: 0 });
    expect(endedAs(plan.events, 'would-change', 'failed', 'skipped')).toEqual([]);
  });

  test('up again changes nothing: no task, no service, no file, in three trips to a host at most', async () => {
    const again = await expectNothingMoves(lab);
    const [finished] = ofKind(again.events, 'run-finished');
    const trips = Object.values(finished?.hosts ?? {}).map(({ roundTrips }) => roundTrips);
    expect(Math.max(...trips)).toBeLessThanOrEqual(3);
  });

  test('a playbook applies objects once through a server, from any host; they can be read and removed', async () => {
    const book = path.join(lab.nodes.directory, 'objects.yml');
    await writeFile(
      book,
      `- hosts: agent-1
  become: true
  gather_facts: false
  tasks:
    - kubernetes.core.k8s: {kind: Namespace, name: web, state: present}
    - kubectl:
        namespace: web
        definition:
          - {apiVersion: v1, kind: ConfigMap, metadata: {name: greeting}, data: {hello: "it's {{ inventory_hostname }}"}}
          - {apiVersion: v1, kind: Secret, metadata: {name: hidden}, stringData: {password: not-to-be-seen}}
    - k8s_info: {kind: ConfigMap, name: greeting, namespace: web}
      register: found
    - assert: {that: "found.resources[0].data.hello is search('s agent-1')"}
    - k8s_info: {kind: Node, wait: true, wait_timeout: 60}
`,
    );
    const first = await lab.cli.run(['play', book, '--diff']);
    expect(first.code, first.stderr).toBe(0);
    expect(`${first.stdout}${first.stderr}`).not.toContain('not-to-be-seen');
    const again = await lab.cli.run(['play', book, '--check']);
    expect({ code: again.code, said: again.stdout }).toMatchObject({ code: 0 });
    expect(await on(lab, 'server-1', 'k3s kubectl get cm -n web greeting -o jsonpath={.data.hello}')).toBe(
      "it's agent-1",
    );
    const removed = await lab.cli.run([
      'run',
      '-b',
      '-m',
      'k8s',
      '-a',
      'kind=Namespace name=web state=absent',
      'server',
    ]);
    expect(removed.code, removed.stderr).toBe(0);
    expect(await on(lab, 'server-1', 'k3s kubectl get ns web --ignore-not-found')).toBe('');
  });

  test.skipIf(realReleases() !== undefined).for([
    ['stop --pods --yes', 'start'],
    ['reset --yes --confirm lab', undefined],
  ])('%s: a pod that serves a volume ends after its user on another node', async ([command = '', next]) => {
    const given = (node: string, ...scripts: readonly string[]): Promise<string> =>
      on(
        lab,
        node,
        ['set -e; rm -rf /run/k3s/containerd /srv/*; mkdir /srv/disk', podHost, ...scripts].join('\n'),
      );
    const notesEnd = (seconds: number): string => `trap 'sleep ${seconds}; note $(date +%s%N); exit' INT`;
    await given('server-1', pod('db', notesEnd(3), { signal: 'SIGINT' }), attach(volume('db')));
    await given('agent-1', pod('replica', notesEnd(0), { signal: 'SIGINT' }));
    await lab.cli.run(command.split(' '), { expect: 0 });
    const endOn = async (node: string): Promise<bigint> => BigInt(await on(lab, node, 'cat /srv/notes'));
    expect(await endOn('agent-1')).toBeGreaterThan(await endOn('server-1'));
    if (next !== undefined) await lab.cli.run([next], { expect: 0 });
  });
});

/** Agents of k3s v1.34 and later can work for five minutes before they notify systemd. */
test.skipIf(realReleases() !== undefined)(
  'an agent that works is up, whatever systemd says',
  variant,
  async () => {
    await using lab = await startLab({ servers: 1, agents: 1 });
    const unit = 'k3s-agent.service';
    await on(
      lab,
      'agent-1',
      `mkdir -p /run/systemd/system/${unit}.d && cat > /run/systemd/system/${unit}.d/late.conf <<'END'
[Service]
Environment=K3S_STANDIN_AGENT_NOTIFY_SECONDS=3600
END`,
    );
    const up = lab.cli.up();
    // fleet believes it a minute after the start: here the start, and what k3s then read, become older than that.
    const started = on(
      lab,
      'agent-1',
      `${untilListening(10250)}
find /usr/local/bin/k3s /etc/rancher/k3s /etc/systemd/system/${unit}* -exec touch -d '9 minutes ago' {} +
touch -h -d '3 minutes ago' /run/systemd/units/invocation:${unit}`,
    );
    await Promise.all([up, started]);
    expect(await on(lab, 'agent-1', `systemctl is-active ${unit} || true`)).toBe('activating');
    expect((await clusterNodes(lab.cli))['agent-1']).toMatchObject({ ready: true });
    expect(endedAs((await lab.cli.up()).events, 'changed', 'failed')).toEqual([]);
  },
);
