import { expect, it } from 'vitest';
import { lastEventAmong, listEvents } from '../../../src/k3s/pods/pod-events.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { apiWith } from '../../kubernetes/api-with.ts';
import { app, eventsOf, readState, starting } from '../workloads/objects.ts';

const pod = { namespace: 'shop', name: 'web-0' };
const event = (year: number, type: string, reason: string, message: string = reason) => ({
  involvedObject: pod,
  lastTimestamp: `${year}-01-01T00:00:00Z`,
  type,
  reason,
  message,
});
const sandbox = event(
  2002,
  'Warning',
  'FailedCreatePodSandBox',
  `rpc error: code = Unknown desc = no sandbox "${'a'.repeat(64)}": runc failed`,
);

it.each<[string, number, object[] | ApiFailure, string | undefined]>([
  [
    'the newest warning',
    2000,
    [sandbox, event(2001, 'Warning', 'FailedMount'), event(2003, 'Normal', 'SandboxChanged')],
    'no sandbox: runc failed',
  ],
  ['a combined event', 2000, [event(2001, 'Warning', 'Failed', '(combined from similar events): no')], 'no'],
  ['a pull after a warning', 2000, [sandbox, event(2003, 'Normal', 'Pulling')], 'Pulling'],
  ['nothing after a start', 2000, [event(2002, 'Normal', 'Started'), sandbox], undefined],
  ['nothing of an earlier pod', 2003, [sandbox], undefined],
  ['nothing if they cannot be listed', 2000, new ApiFailure('refused'), undefined],
])('the events show %s', async (_, year, events, expected) => {
  const lastEvent = lastEventAmong(
    await listEvents(apiWith({ '/api/v1/events': events }), 'involvedObject.kind=Pod'),
  );
  expect(lastEvent({ ...pod, createdAtS: Date.UTC(year) / 1000 })).toBe(expected);
});

it.each([
  [60, 'it has not started: no such secret'],
  [5, 'it is starting'],
])('the pod of a workload that is %i s old: %s', async (ageS, reason) => {
  const containerStatuses = [{ state: { waiting: { reason: 'ContainerCreating' } } }];
  const { workloads } = await readState(app([{ ...starting('a', ageS), containerStatuses }]), {
    '/api/v1/events': eventsOf('web-0', [['FailedMount', 'no such secret']]),
  });
  expect(workloads[0]?.pods[0]?.reason).toBe(reason);
});
