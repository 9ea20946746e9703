import { beforeAll, describe, expect, test } from 'vitest';
import type { AnyStep, HostView } from '../../../src/engine/step.ts';
import { kept } from '../../../src/k3s/facts/kept.ts';
import { wrongDomain } from '../../../src/k3s/facts/selinux-domain.ts';
import { wrongLabels } from '../../../src/k3s/facts/selinux-labels.ts';
import { k3sSelinuxLabelsStep, restoreLabels } from '../../../src/k3s/node/selinux-labels.ts';
import { startAction } from '../../../src/k3s/node/service.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { k3sKeepStep } from '../../../src/k3s/upgrade/keep.ts';
import { k3sRollbackStep } from '../../../src/k3s/upgrade/rollback.ts';
import { type AnyPlan, decided, nodesOf, scriptsIn } from '../rules/inventory-of.ts';
import { member, running } from '../rules/seen-of.ts';
import { SelinuxHost } from './selinux-host.ts';

const binary = '/usr/local/bin/k3s';
const unit = '/etc/systemd/system/k3s.service';
const data = '/var/lib/rancher/k3s';
const places = { k3sServerLocation: data, systemdDir: '/etc/systemd/system' };

let view: HostView;
beforeAll(async () => {
  view = (await nodesOf())('s1');
});

function installed(files: Readonly<Record<string, string>> = {}): SelinuxHost {
  const host = new SelinuxHost({ [binary]: 'echo k3s version v1.33.4+k3s1', [unit]: 'old', ...files });
  host.says(`chcon -t container_runtime_exec_t ${binary}; chcon -t container_unit_file_t ${unit}`);
  return host;
}

const labelPlan = (host: SelinuxHost): AnyPlan =>
  decided(
    k3sSelinuxLabelsStep,
    { labels: host.ask(wrongLabels(places)), domain: host.ask(wrongDomain('server')) },
    view,
  );

function apply(host: SelinuxHost, step: AnyStep, observed: object): void {
  const plan = step.plan(observed, {}, view) as AnyPlan;
  host.says(scriptsIn(plan.verdict === 'change' ? { ...plan, actions: [plan.actions[0]] } : plan));
}

describe('the binary that is kept for a rollback', () => {
  test('is a copy, and the rollback restores the labels of the binary and the unit', () => {
    const host = installed();
    apply(host, k3sKeepStep, { service: running, kept: undefined, records: new Map() });
    host.says('restorecon -R /usr/local/lib');
    expect(host.typeOf(binary)).toBe('container_runtime_exec_t');

    host.says(`echo newer > ${binary}; echo new > ${unit}`);
    const saved = kept('server', places.systemdDir);
    apply(host, k3sRollbackStep, {
      service: { ...running, state: 'failed', invocation: 'after' },
      kept: { ...host.ask(saved), differs: [binary, host.path(unit)] },
      keptConfig: '',
      keptQuotaBytes: 2 ** 31,
      etcd: undefined,
      data: member,
      hostName: { inUse: 's1' },
      nodes: new Map(),
    });
    expect(host.says(`cat ${unit}; ${binary}`)).toBe('oldk3s version v1.33.4+k3s1');
    host.says('restorecon -R /usr/local/lib');
    expect([host.typeOf(binary), host.typeOf(unit)]).toEqual([
      'container_runtime_exec_t',
      'container_unit_file_t',
    ]);
    expect(host.ask(saved)?.differs).toEqual([]);
  });

  test('as the hard link of an earlier release is replaced, so that both paths can have their label', () => {
    const host = installed();
    host.says(`mkdir -p /usr/local/lib/fleet/k3s-kept/a; ln ${binary} /usr/local/lib/fleet/k3s-kept/a/k3s
restorecon -R /usr/local/lib`);
    const plan = labelPlan(host);
    expect(plan.because).toBe(`${binary} has the SELinux label lib_t instead of container_runtime_exec_t`);
    host.says(scriptsIn(plan));
    expect(labelPlan(host).verdict).toBe('unchanged');
    expect(host.typeOf(binary)).toBe('container_runtime_exec_t');
  });
});

describe('directories that were made after the policy was installed', () => {
  const volume = `${data}/storage/pvc-1/db/file`;
  const mounted = '/var/lib/kubelet/pods/1/volumes/nfs/file';

  test('are labelled with the volumes in them, but not the mounts of pods', () => {
    const host = installed({ [volume]: '', [mounted]: '', [`${data}/data/1/bin/k3s`]: '' });
    host.says(`chcon -t var_lib_t ${volume}; chcon -t nfs_t ${mounted}`);
    host.says(scriptsIn(labelPlan(host)));
    expect([volume, mounted, '/var/lib/kubelet'].map((path) => host.typeOf(path))).toEqual([
      'container_file_t',
      'nfs_t',
      'container_var_lib_t',
    ]);
    expect(host.ask(wrongLabels(places))).toEqual([]);
  });

  test('are not relabelled for the files and volumes that k3s itself labels otherwise', () => {
    const own = [`${data}/data/1/bin/runc`, `${data}/server/tls/dynamic-cert.json`];
    const host = installed(Object.fromEntries([...own, volume].map((path) => [path, ''])));
    host.run(restoreLabels(places));
    for (const path of own) host.says(`chcon -t container_runtime_exec_t ${path}`);
    host.says(`chcon -t container_file_t:s0:c1,c2 ${data}/storage/pvc-1`);
    expect(host.ask(wrongLabels(places))).toEqual([]);
    host.run(restoreLabels(places));
    expect(host.typeOf(`${data}/data/1/bin/runc`)).toBe('container_runtime_exec_t');
  });

  test('exist with their labels before every start of k3s', () => {
    const host = installed();
    host.says(`chcon -t lib_t ${binary}`);
    host.says(scriptsIn({ verdict: 'change', because: '', actions: [startAction(k3sNode(view), true)] }));
    expect(host.says(`ls ${data} /var/lib/kubelet`)).toMatch(/pods[\s\S]*agent\ndata/);
    expect([binary, `${data}/data`].map((path) => host.typeOf(path))).toEqual([
      'container_runtime_exec_t',
      'k3s_data_t',
    ]);
  });
});

describe('labels that an administrator has set stay', () => {
  test('in a data directory that the policy does not know', () => {
    const host = installed({ '/srv/k3s/server/db/state.db': '' });
    host.says('chcon -t container_var_lib_t /srv/k3s');
    const moved = { ...places, k3sServerLocation: '/srv/k3s' };
    expect(host.ask(wrongLabels(moved))).toEqual([]);
    host.run(restoreLabels(moved));
    expect(host.typeOf('/srv/k3s/server/db')).toBe('container_var_lib_t');
  });

  test("on a host without k3s' policy", () => {
    const host = installed({ '/sys/modules': 'etc_t\ncontainer_runtime_exec_t\n' });
    expect(host.ask(wrongLabels(places))).toEqual([]);
    host.run(restoreLabels(places));
    expect(host.typeOf(binary)).toBe('container_runtime_exec_t');
  });
});

describe('k3s in another domain', () => {
  const domainOf = (host: SelinuxHost) => host.ask(wrongDomain('server'));

  test('needs a restart once its label is restored, as the plan predicts', () => {
    const host = installed();
    host.says(`chcon -t bin_t ${binary}`);
    host.startK3s('unconfined_service_t');
    expect(domainOf(host)).toEqual({ domain: 'unconfined_service_t', needsRestart: false });
    const plan = labelPlan(host);
    host.says(scriptsIn(plan));
    expect(domainOf(host)).toEqual({ domain: 'unconfined_service_t', needsRestart: true });
    expect(plan).toMatchObject({ after: { domain: domainOf(host) } });
    host.startK3s('container_runtime_t');
    expect(domainOf(host)).toBeUndefined();
  });

  test('needs one after the policy was loaded, and no second one if that did not help', () => {
    const host = installed();
    host.startK3s('init_t');
    host.says('touch /etc/selinux/targeted/policy/policy.33');
    expect(domainOf(host)?.needsRestart).toBe(true);
    host.startK3s('init_t');
    expect(domainOf(host)?.needsRestart).toBe(false);
  });

  test('does not matter if SELinux is permissive', () => {
    const host = installed({ '/sys/fs/selinux/enforce': '0' });
    host.startK3s('init_t');
    expect(domainOf(host)).toBeUndefined();
  });
});

test('reads the output of old and new versions of restorecon', () => {
  const stdout = `Would relabel /srv/my disk/a from unconfined_u:object_r:var_t:s0 to unconfined_u:object_r:k3s_data_t:s0
restorecon reset /b context system_u:object_r:lib_t:s0->system_u:object_r:bin_t:s0
/c not reset as customized by admin to system_u:object_r:container_file_t:s0:c1,c2
`;
  expect(wrongLabels(places).parse({ stdout, stderr: '', code: 0 })).toEqual([
    { path: '/srv/my disk/a', type: 'var_t', desiredType: 'k3s_data_t' },
    { path: '/b', type: 'lib_t', desiredType: 'bin_t' },
  ]);
});
