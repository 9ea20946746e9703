import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import { isLate, lastEventsIn, withPodEvents } from '../../../src/k3s/facts/pod-events.ts';
import { binaryPath } from '../../../src/k3s/rules/paths.ts';
import { app, starting, stateOf } from '../workloads/objects.ts';

const event = (year: number, type: string, reason: string, message: string = reason): string =>
  `pod-event ${year}-01-01T00:00:00Z\tshop\tweb-0\t${type}\t${reason}\t${message}\n`;
const sandbox = event(
  2002,
  'Warning',
  'FailedCreatePodSandBox',
  `rpc error: code = Unknown desc = no sandbox "${'a'.repeat(64)}": runc failed`,
);

it.each<[string, number, string, string | undefined]>([
  [
    'the newest warning',
    2000,
    sandbox + event(2001, 'Warning', 'FailedMount') + event(2003, 'Normal', 'SandboxChanged'),
    'no sandbox: runc failed',
  ],
  ['a combined event', 2000, event(2001, 'Warning', 'Failed', '(combined from similar events): no'), 'no'],
  ['a pull after a warning', 2000, sandbox + event(2003, 'Normal', 'Pulling'), 'Pulling'],
  ['nothing after a start', 2000, sandbox + event(2003, 'Normal', 'Started'), undefined],
  ['nothing of an earlier pod', 2003, sandbox, undefined],
  ['nothing for a new pod', 2999, event(2999, 'Warning', 'FailedMount'), undefined],
])('the events show %s', (_, year, events, expected) => {
  const created = `${year}-01-01T00:00:00Z`;
  const script = sh`k3s() { printf %s ${events}; false; }; echo ${created} | ${withPodEvents(isLate(sh`$1`))}`;
  const stdout = execFileSync('sh', ['-c', script.text.replace(binaryPath, 'k3s')], { encoding: 'utf8' });
  expect(stdout.split('\n')[0]).toBe(created);
  expect(
    lastEventsIn(stdout)({ namespace: 'shop', name: 'web-0', createdAtS: Date.parse(created) / 1000 }),
  ).toBe(expected);
});

it('the pods of workloads have their events', () => {
  const mount = event(2999, 'Warning', 'FailedMount', 'no such secret');
  const { workloads } = stateOf(
    app([{ ...starting('a', 60), conditions: [{ type: 'Ready', status: 'False' }] }]),
    mount,
  );
  expect(workloads[0]?.pods[0]?.reason).toBe('it has not started: no such secret');
});
