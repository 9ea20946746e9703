import { expect, test } from 'vitest';
import {
  membersAmong,
  restartInterruptsApi,
  restartProblem,
  spareVotes,
  whyNotRemoveNode,
  whyNotStop,
} from '../../../src/k3s/planner/may-server-stop.ts';

const states = {
  voter: { ready: true, etcdVoter: true, controlPlane: true },
  down: { ready: false, etcdVoter: true, controlPlane: true },
  learner: { ready: true, etcdVoter: false, controlPlane: true },
  'etcd-only': { ready: true, etcdVoter: true, controlPlane: false },
  // SQLite, an external datastore, or disable-etcd.
  plain: { ready: true, etcdVoter: undefined, controlPlane: true },
  'plain-down': { ready: false, etcdVoter: undefined, controlPlane: true },
};

/** Servers s1, s2 … in these states. */
function servers(text: string) {
  return text
    .split(' ')
    .map((state, index) => ({ name: `s${index + 1}`, ...states[state as keyof typeof states] }));
}

test.each([
  ['plain', 'restart stop'],
  ['plain plain', 'restart stop remove'],
  ['plain plain-down', 'restart stop'],
  ['plain plain plain-down plain-down plain-down', 'restart stop remove'],
  ['voter', 'restart'],
  ['voter voter', 'restart remove'],
  ['voter down', 'restart'],
  ['voter voter voter', 'restart stop remove'],
  ['voter voter down', ''],
  ['voter voter learner', ''],
  ['down voter voter', 'restart stop remove'],
  ['voter voter voter voter', 'restart stop remove'],
  // Two of the remaining three are a quorum, but the removal needs the vote of s1.
  ['voter voter voter down', 'remove'],
  ['voter voter voter voter down', 'restart stop remove'],
  ['voter voter voter down down', ''],
  ['down voter voter voter down', 'restart stop remove'],
  ['plain voter voter down', 'restart stop remove'],
  ['plain voter down down', 'restart stop remove'],
  ['etcd-only voter down', ''],
])('the first of the servers [%s] may: [%s]', (text, allowed) => {
  const nodes = servers(text);
  const members = membersAmong(nodes);
  const reasons = {
    restart: restartProblem(members, 's1'),
    stop: whyNotStop(members, ['s1']),
    remove: whyNotRemoveNode(nodes, 's1'),
  };
  expect(
    Object.entries(reasons)
      .flatMap(([action, reason]) => (reason === undefined ? action : []))
      .join(' '),
  ).toBe(allowed);
});

test('servers that stop together are counted together', () => {
  const members = membersAmong(servers('voter voter voter voter down'));
  expect(spareVotes(members)).toBe(1);
  expect(whyNotStop(members, ['s1', 's2'])?.message).toBe(
    'stopping s1, s2 would leave 2 of 5 etcd members, and the quorum is 3 (unhealthy: s5)',
  );
});

test.each([
  ['one server', 0, 0, true],
  ['two servers on an external datastore', 1, 0, false],
  ['two etcd members', 1, 2, true],
  ['three etcd members', 2, 3, false],
])('whether a restart interrupts the API of %s', (_, otherApiServers, etcdMembers, interrupts) => {
  expect(restartInterruptsApi(otherApiServers, etcdMembers)).toBe(interrupts);
});

test.each([
  ['voter', 'LAST_SERVER'],
  ['voter voter down', 'QUORUM_AT_RISK'],
])('the removal of the first of the servers [%s] is refused with %s', (text, code) => {
  expect(whyNotRemoveNode(servers(text), 's1')?.code).toBe(code);
});
