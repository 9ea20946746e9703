import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { wordedForLibrary } from '../../../src/core/declare-error.ts';
import { FleetError, type Problem } from '../../../src/core/errors.ts';
import { waitUntil } from '../../../src/engine/action.ts';
import { commandExited } from '../../../src/engine/error-codes.ts';
import { waitUntilHolds } from '../../../src/engine/facts/wait.ts';
import type { Host } from '../../../src/engine/fleet.ts';
import { downloadFailed, sumMissing } from '../../../src/engine/http/error-codes.ts';
import { problemOf, viewOf } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { noTokenYet } from '../../../src/k3s/node/error-codes.ts';
import { failsWithK3s } from '../../../src/k3s/node/start-fault.ts';
import { withInventoryPlace } from '../../../src/k3s/operation/inventory-place.ts';
import { causeOf } from '../../../src/k3s/rules/log-causes.ts';
import { k3sFailedStep } from '../../../src/k3s/upgrade/failed.ts';
import { answering, fact } from '../../engine/answering-host.ts';
import { applied, here, play } from '../../engine/run-here.ts';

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
      protect-kernel-defaults: true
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
  withInventoryPlace(new FleetError(problem), {
    host,
    role: 'server',
    step: stepNamed(problem.step ?? ''),
    command: 'up',
  });

/** The error of a wait for k3s, which exits with this reason or else times out. */
function failedStart(logged: string | undefined, messages: readonly string[]): Promise<Problem> {
  const wait = waitUntil({
    what: 'k3s to start',
    fact: fact<string>('state'),
    holds: (state) => state,
    deadlineMs: 0,
    ...failsWithK3s('server', 'started', () =>
      logged === undefined ? undefined : { hasExited: true, logged, cause: causeOf(logged) },
    ),
  });
  const log = ['journalctl -u k3s', ...messages.map((one) => `time="1" level=info msg="${one}"`)].join('\n');
  const { session } = answering({ state: ['it is activating: slow'], 'k3s:log-output:server': [log] });
  return waitUntilHolds(wait, session, new AbortController().signal, () => {}).then(
    () => expect.unreachable(),
    (error: FleetError) => ({ ...error.toFault(), step: 'k3s_service' }),
  );
}

/** The error that a `rescue` reports after a rollback of these files. The playbook passes it on as plain data. */
function reported(problem: Problem, restored: readonly string[] = []): FleetError {
  const rescued = explained(problem).toFault();
  const error = JSON.parse(JSON.stringify(rescued));
  const rollback = { changed: restored.length > 0, put_back: restored, version: 'v1.36.3+k3s1' };
  const plan = k3sFailedStep.plan({}, { error, rollback }, { ...viewOf(host, fleet), rescued });
  if (plan.verdict !== 'refuse') throw new Error('the host has not failed');
  return explained({ ...problemOf(plan), ...plan.origin });
}

async function failure(reason: string, restored: readonly string[] = []): Promise<FleetError> {
  return reported(await failedStart(reason, [reason]), restored);
}

const config = '/etc/rancher/k3s/config.yaml';
const binary = '/usr/local/bin/k3s';

it.each<[string, readonly string[], string | undefined]>([
  ['kubelet exited: unknown flag: --no-such-flag', [], '12:11'],
  ['kubelet exited: unknown flag: --no-such-flag', [config], '12:11'],
  ['kubelet exited: unknown flag: --no-such-flag', [binary], '12:11'],
  ['invalid argument "many" for "--max-pods" flag', [config], '11:11'],
  ['apiserver exited: unknown flag: --bad-switch', ['/etc/systemd/system/k3s.service'], '6:64'],
  ['open /etc/missing.pem: no such file or directory', [], '18:26'],
  ['cannot read registries.yaml', [], '14:5'],
  ['something else', ['/etc/rancher/k3s/registries.yaml'], '14:5'],
  ['panic: nil pointer', [binary, config], '4:5'],
  ['Failed to execute /usr/local/bin/k3s: Exec format error', [], '4:5'],
  ['not authorized', [], '5:5'],
  ['Waiting to retrieve etcd cluster member list: not authorized', [], undefined],
  ['invalid kernel flag: vm/panic_on_oom', [], '13:7'],
  ['kubelet exited: dial tcp 10.0.0.1:6443: connection refused', [], undefined],
])('the cause of %j after a rollback of %j is at %s', async (reason, restored, position) => {
  const { where } = await failure(reason, restored);
  expect(where && `${where.line}:${where.column}`).toBe(position);
});

it.each([
  'extracting data: write /var/lib/rancher/k3s/data/1-tmp/bin/k3s: no space left on device',
  'creating storage endpoint: database or disk is full',
  'open /var/lib/rancher/k3s/data/.lock: read-only file system',
])('does not blame the version for %j', async (reason) => {
  const { where, fix } = await failure(reason, [binary]);
  expect([where, fix]).toEqual([undefined, expect.stringMatching(/^Make sure that the file systems/)]);
});

it('has the reason once, what was rolled back, the variable and the next command', async () => {
  const reason = 'unknown flag: --no-such-flag';
  expect(await failure(reason, [config])).toMatchObject({
    code: 'ROLLED_BACK',
    message: `k3s failed to start
k3s exited: ${reason}
likely: k3s does not understand its config or arguments: check server_config_yaml
rolled back: ${config}; k3s v1.36.3+k3s1 runs as before, and the node is Ready`,
    fix: expect.stringMatching(
      /^Correct server_config_yaml, then run fleet up again\. For the k3s log, run on the host: journalctl -u k3s\. The rejected/,
    ),
  });
});

it.each([[[]], [['/etc/systemd/system/k3s.service']]])(
  'names one variable as likely and in the fix, after a rollback of %j',
  async (restored) => {
    const { message, fix } = await failure('apiserver exited: unknown flag: --bad-switch', restored);
    expect(message).toMatch(/^likely: .*: check extra_server_args$/m);
    expect(fix).toMatch(/^Correct extra_server_args,/);
  },
);

it('names a variable that has no line', async () => {
  const { hosts } = await loadFleet({
    sources: [file],
    extraVars: ['{"extra_server_args": "--odd-switch"}'],
  });
  const error = new FleetError(await failedStart('unknown flag: --odd-switch', []));
  const explained = withInventoryPlace(error, {
    host: hosts.get('s1') as Host,
    role: 'server',
    step: stepNamed(error.step ?? ''),
    command: 'up',
  });
  expect(explained.message).toMatch(/check extra_server_args$/);
  expect(explained.fix).toMatch(/^Correct extra_server_args,/);
});

it('quotes each message of the log once after a timeout', async () => {
  expect(reported(await failedStart(undefined, ['slow', 'try 1', 'try 2']))).toMatchObject({
    code: 'WAIT_TIMED_OUT',
    message: 'waited 0 s for k3s to start: it is activating: slow\nthe last lines of the k3s log:\n| try 2',
    fix: expect.stringMatching(
      /^Correct the cause, then run fleet up again\. .*FLEET_TIMEOUT_FACTOR=5, or more\.$/,
    ),
  });
});

it('has the cause of the first start if the start after the rollback times out', async () => {
  const cause = await failedStart('unknown flag: --no-such-flag', []);
  const error = new FleetError({ ...(await failedStart(undefined, [])), step: 'k3s_rollback', cause });
  expect(
    withInventoryPlace(error, { host, role: 'server', step: stepNamed('k3s_rollback'), command: 'up' }).where
      ?.line,
  ).toBe(12);
});

it('names the next command after the rollback of a failed script', () => {
  const failed = commandExited({ what: 'run the install script', status: 1, output: '' });
  expect(reported(failed, [binary]).fix).toBe(
    'Fix the reported problem, then run fleet up again: it continues where it stopped.',
  );
});

it.each([[[]], [[config]]])('keeps the wording for the library after a rollback of %j', (restored) => {
  expect(wordedForLibrary(reported(noTokenYet(), restored).toFault()).fix).toContain('the option limit');
});

it.each([
  [404, 4],
  [undefined, undefined],
])('a download of the release that ends with the status %s has the line %s', (status, line) => {
  const url = 'https://example.org/v1.36.4%2Bk3s1/k3s';
  const failed = downloadFailed({ url, place: url, reason: 'it failed', attempts: 1, status, isPlain: true });
  expect(explained({ ...failed, step: 'k3s_stage' }).where?.line).toBe(line);
});

it('has the line of the version if its checksum is not published', () => {
  const missing = sumMissing({
    url: 'https://example.org/v1.36.4%2Bk3s1/sha256sum-arm.txt',
    name: 'k3s-armhf',
  });
  expect(explained({ ...missing, step: 'k3s_stage' }).where?.line).toBe(4);
});

it("never has fleet's playbook as its place", () => {
  expect(
    explained({ code: 'REFUSED', message: 'no', where: { file: bundledPlaybook('k3s') } }).where,
  ).toBeUndefined();
});

it('keeps the details of an error that a playbook passes to k3s_failed', async () => {
  const book = play(`- block:
    - shell: printf '\\173\\173 1 }}' >&2; exit 3
  rescue:
    - k3s_failed:
        error: "{{ ansible_failed_result.error }}"`);
  const { result } = await applied(await here(), book);
  expect(commandExited.detailsOf(result.failed.get('a') as FleetError)).toMatchObject({ status: 3 });
});
