import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { FleetError, type Problem } from '../../../src/core/errors.ts';
import type { Host } from '../../../src/engine/fleet.ts';
import { viewOf } from '../../../src/engine/step.ts';
import { startFault } from '../../../src/k3s/node/start-fault.ts';
import { withInventoryPlace } from '../../../src/k3s/operation/inventory-place.ts';
import { k3sFailedStep } from '../../../src/k3s/upgrade/failed.ts';

const folder = mkdtempSync(join(tmpdir(), 'fleet-place-'));
afterAll(() => rmSync(folder, { recursive: true }));
const file = join(folder, 'inventory.yml');
writeFileSync(
  file,
  `server:
  hosts: {s1: }
  vars:
    k3s_version: v1.36.4+k3s1
    token: hunter2-hunter2
    extra_server_args: --node-ip 10.0.0.1 --kube-apiserver-arg=bad-switch=1
    server_config_yaml: |
      # no-such-flag is new
      node-label: [kubelet]
      kubelet-arg:
        - max-pods=many
        - no-such-flag=1
    registries_config_yaml: |
      configs:
        example.org:
          auth: {password: hunter3-hunter3}
          tls: {ca_file: /etc/missing.pem}
`,
);
const fleet = await loadFleet({ sources: [file] });
const host = fleet.hosts.get('s1') as Host;
const explained = (problem: Problem): FleetError =>
  withInventoryPlace(new FleetError(problem), { host, role: 'server', command: 'up' });
const log = 'the last lines of the k3s log (journalctl -u k3s):';

/** The error of a start that ends with this reason, after a rollback of these files. */
function failure(reason: string, restored: readonly string[] = []): FleetError {
  const text = `k3s exited: ${reason}\n${log}\ntime="1" level=fatal msg="${reason}"`;
  const fault = startFault('k3s failed to start')(text, { code: 'WAIT_HOPELESS', message: '' });
  const error = explained({ ...fault, step: 'k3s_service' }).toFault();
  const rollback = { changed: restored.length > 0, put_back: restored, version: 'v1.36.3+k3s1' };
  const plan = k3sFailedStep.plan({}, { error, rollback }, viewOf(host, fleet));
  if (plan.verdict !== 'refuse') throw new Error('the host has not failed');
  return explained({ code: plan.code ?? '', message: plan.because, fix: plan.fix, ...plan.origin });
}

const config = '/etc/rancher/k3s/config.yaml';
const binary = '/usr/local/bin/k3s';

it.each<[string, readonly string[], string | undefined]>([
  ['kubelet exited: unknown flag: --no-such-flag', [], '12:11'],
  ['kubelet exited: unknown flag: --no-such-flag', [config], '12:11'],
  ['kubelet exited: unknown flag: --no-such-flag', [binary], '12:11'],
  ['invalid argument "many" for "--max-pods" flag', [config], '11:11'],
  ['apiserver exited: unknown flag: --bad-switch', ['/etc/systemd/system/k3s.service'], '6:64'],
  ['open /etc/missing.pem: no such file or directory', [], '17:26'],
  ['cannot read registries.yaml', [], '13:5'],
  ['something else', ['/etc/rancher/k3s/registries.yaml'], '13:5'],
  ['panic: nil pointer', [binary, config], '4:5'],
  ['Failed to execute /usr/local/bin/k3s: Exec format error', [], '4:5'],
  ['not authorized (likely: the token is wrong)', [], '5:5'],
  ['kubelet exited: dial tcp 10.0.0.1:6443: connection refused', [], undefined],
])('the cause of %j after a rollback of %j is at %s', (reason, restored, position) => {
  const { where } = failure(reason, restored);
  expect(where && `${where.line}:${where.column}`).toBe(position);
});

it('has the reason once, what was rolled back, the variable and the next command', () => {
  expect(failure('unknown flag: --no-such-flag (likely: a typo)', [config])).toMatchObject({
    code: 'ROLLED_BACK',
    message: `k3s failed to start
k3s exited: unknown flag: --no-such-flag
likely: a typo
rolled back: ${config}; k3s v1.36.3+k3s1 runs as before, and the node is Ready`,
    fix: expect.stringMatching(
      /^Correct server_config_yaml, then run fleet up again\. .*journalctl -u k3s\. The rejected/,
    ),
  });
});

it('quotes each message of the log once after a timeout', () => {
  const line = (text: string): string => `time="1" level=info msg="${text}"`;
  const text = ['it is activating: slow', log, line('slow'), line('try 1'), line('try 2')].join('\n');
  const standard = { code: 'WAIT_TIMED_OUT', message: `waited 9 s for k3s to start: ${text}` };
  expect(startFault('k3s failed to start')(text, standard).message).toBe(
    'waited 9 s for k3s to start: it is activating: slow\nthe last lines of the k3s log:\n| try 2',
  );
});

it.each([
  ['404 Not Found', 4],
  ['connection refused', undefined],
])('a download of the release that ends with %s has the line %s', (reason, line) => {
  const message = `cannot fetch https://example.org/v1.36.4%2Bk3s1/k3s: ${reason}`;
  expect(explained({ code: 'DOWNLOAD_FAILED', message, step: 'k3s_stage' }).where?.line).toBe(line);
});

it("never has fleet's playbook as its place", () => {
  expect(
    explained({ code: 'REFUSED', message: 'no', where: { file: bundledPlaybook('k3s') } }).where,
  ).toBeUndefined();
});
